# Alerts for the metrics of package redlockprom and of the command's -metrics-file.
# A failure sets off one of them, but for an outage that lasts until locks are lost: then
# RedlockLockLost comes beside RedlockOutage, since the jobs that had them need a look.
#
#   promtool check rules docs/alerts.yaml
#   promtool test rules docs/alerts_test.yaml
#
# go test -run Hour ./redlockprom shows that each comes in time, and no other, when real
# clients meet the failure.
groups:
  - name: redlock
    rules:
      - alert: RedlockOutage
        expr: |
          sum by (job, instance) (increase(redlock_tries_total{result=~"no_quorum|late"}[2m])) > 0
          unless
          sum by (job, instance) (increase(redlock_tries_total{result=~"ok|held"}[2m])) > 0
        for: 1m
        keep_firing_for: 15m # where jobs try seldom
        labels:
          severity: critical
        annotations:
          summary: No lock can be acquired on {{ $labels.instance }}
          description: For two minutes no attempt has found a quorum of nodes that answer.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlockoutage

      - alert: RedlockNoSpareNode
        expr: |
          (
            count by (job, instance) (redlock_node_up == 0 or redlock_node_votes_at_timestamp_seconds > time())
            >= floor((count by (job, instance) (redlock_node_up) - 1) / 2)
          )
          and on (job, instance)
          sum by (job, instance) (increase(redlock_node_answers_total[10m])) > 0
          unless on (job, instance)
          ALERTS{alertname="RedlockOutage"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: If one more node fails, {{ $labels.instance }} gets no lock
          description: "{{ $value }} nodes are down or have just restarted, which is as many as a quorum can do without."
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlocknosparenode

      - alert: RedlockNodeDown
        expr: |
          redlock_node_up == 0
          and on (job, instance)
          sum by (job, instance) (increase(redlock_node_answers_total[10m])) > 0
          unless on (job, instance)
          ALERTS{alertname=~"RedlockOutage|RedlockNoSpareNode"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node }} is down for {{ $labels.instance }}
          description: It does not answer, or refuses commands. Nobody waits for it, and others can still fail.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlocknodedown

      - alert: RedlockNodeForgets
        expr: increase(redlock_node_forgotten_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: Node {{ $labels.node }} has lost keys of locks that are held
          description: It was flushed, evicts keys, or was restarted without its data. If others do so too, two clients can hold one lock.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlocknodeforgets

      - alert: RedlockLockLost
        expr: sum by (job, instance) (increase(redlock_lost_total{reason=~"expired|denied"}[10m])) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has lost a lock that it held"
          description: Another client may have worked at the same time.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlocklocklost

      - alert: RedlockCallersWait
        # With the label lock this is about each lock. Without it, another lock that is
        # acquired on the same instance hides one that is not.
        expr: |
          redlock_waiting > 0
          unless on (job, instance, lock)
          sum by (job, instance, lock) (increase(redlock_acquisitions_total{result="ok"}[2m])) > 0
          unless on (job, instance)
          ALERTS{alertname="RedlockOutage"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} callers on {{ $labels.instance }} wait for a lock, and none gets it"
          description: Another client has held it, or taken it again and again, for ten minutes.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlockcallerswait

      - alert: RedlockStaleWrite
        expr: sum by (job, instance, store) (increase(redlock_stale_writes_total[10m])) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} went on writing to {{ $labels.store }} without its lock"
          description: The store has refused the write.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlockstalewrite

      - alert: RedlockJobOverdue
        # For jobs that run once a day on any of several machines. Of a name such as
        # settle:2026-06-30 only what is before the colon counts. A job that was never done is
        # overdue a day after the first try.
        expr: |
          time() - (
            max by (name) (label_replace(redlock_run_ended_timestamp_seconds{outcome="done"}, "name", "$1", "lock", "([^:]+).*"))
            or
            min by (name) (label_replace(redlock_run_known_since_timestamp_seconds, "name", "$1", "lock", "([^:]+).*"))
          ) > 26 * 3600
        labels:
          severity: critical
        annotations:
          summary: Job {{ $labels.name }} was last done {{ $value | humanizeDuration }} ago, or never
          description: It was skipped, or it fails, on all machines.
          runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlockjoboverdue
