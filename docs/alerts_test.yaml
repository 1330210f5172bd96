# Rule tests for the cases that redlockprom/alerts_test.go does not simulate:
#
#   promtool test rules docs/alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a job that succeeded yesterday, but on neither host today
    interval: 1h
    input_series: # host a last succeeded at 1h, and host b at 0h
      - series: redlock_run_ended_timestamp_seconds{instance="a", lock="nightly", outcome="done"}
        values: 0 3600x40
      - series: redlock_run_ended_timestamp_seconds{instance="b", lock="nightly", outcome="done"}
        values: 0x41
      - series: redlock_run_ended_timestamp_seconds{instance="b", lock="nightly", outcome="held"}
        values: 0+3600x41
    alert_rule_test:
      - alertname: RedlockJobOverdue
        eval_time: 27h
      - alertname: RedlockJobOverdue
        eval_time: 28h
        exp_alerts:
          - exp_labels: {name: nightly, severity: critical}
            exp_annotations:
              summary: Job nightly has not succeeded for 1d 3h 0m 0s
              description: The job was skipped or failed on every host.
              runbook_url: https://github.com/quorumlock/redlock/blob/main/docs/runbook.md#redlockjoboverdue

  - name: a job that never succeeds, with a date in its name
    interval: 1h
    input_series:
      - series: redlock_run_known_since_timestamp_seconds{instance="a", lock="settle:2026-06-29"}
        values: 0x60
      - series: redlock_run_known_since_timestamp_seconds{instance="a", lock="settle:2026-06-30"}
        values: _x24 86400x36
      - series: redlock_run_ended_timestamp_seconds{instance="a", lock="settle:2026-06-29", outcome="failed"}
        values: 0x60
      - series: redlock_run_ended_timestamp_seconds{instance="a", lock="settle:2026-06-30", outcome="failed"}
        values: _x24 86400x36
    promql_expr_test:
      - expr: group by (alertname, name) (ALERTS)
        eval_time: 26h
      - expr: group by (alertname, name) (ALERTS)
        eval_time: 27h
        exp_samples: [{labels: '{alertname="RedlockJobOverdue", name="settle"}', value: 1}]

  - name: an outage with one attempt every five minutes
    interval: 30s
    input_series:
      - series: redlock_tries_total{job="settle", instance="a", result="no_quorum"}
        values: 0x10 1x10 2x10 3x10 4x10
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="RedlockOutage", alertstate="firing"}[15m])
        eval_time: 22m
        exp_samples: [{labels: '{alertname="RedlockOutage", alertstate="firing", instance="a", job="settle", severity="critical"}', value: 16}]

  - name: one of three nodes restarts once on instance a, and repeatedly on instance b
    interval: 1m
    input_series:
      - {series: 'redlock_node_up{instance="a", node="1"}', values: 1x20}
      - {series: 'redlock_node_up{instance="a", node="2"}', values: 1x20}
      - {series: 'redlock_node_up{instance="a", node="3"}', values: 1x20}
      - {series: 'redlock_node_up{instance="b", node="1"}', values: 1x20}
      - {series: 'redlock_node_up{instance="b", node="2"}', values: 1x20}
      - {series: 'redlock_node_up{instance="b", node="3"}', values: 1x20}
      - {series: 'redlock_node_answers_total{instance="a"}', values: 0+10x20}
      - {series: 'redlock_node_answers_total{instance="b"}', values: 0+10x20}
      - {series: 'redlock_node_votes_at_timestamp_seconds{instance="a", node="1"}', values: 90x20}
      - {series: 'redlock_node_votes_at_timestamp_seconds{instance="b", node="1"}', values: 90+60x20}
    promql_expr_test:
      - expr: group by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RedlockNoSpareNode", instance="b"}', value: 1}]

  - name: a store that rejects a write
    interval: 1m
    input_series:
      - series: redlock_stale_writes_total{job="settle", instance="a", store="ledger"}
        values: 0x10 1x30
    promql_expr_test:
      - expr: group by (alertname) (ALERTS)
        eval_time: 10m
      - expr: group by (alertname) (ALERTS)
        eval_time: 12m
        exp_samples: [{labels: '{alertname="RedlockStaleWrite"}', value: 1}]
      - expr: group by (alertname) (ALERTS)
        eval_time: 25m
