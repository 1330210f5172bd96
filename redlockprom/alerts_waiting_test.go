package redlockprom_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	firing     = `group by (alertname) (ALERTS{alertstate="firing"})`
	everFiring = `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[2h]))`
)

// A deployment is a program that runs on three hosts.
type deployment struct {
	metrics *redlockprom.Options
	program func(ctx context.Context, client *redlock.Client) // runs until ctx ends
	trouble func(t *testing.T, nodes []*redlocktest.Node)     // begins at the time "began"; may be nil
}

// record returns the metrics that the rules name, from a run of the given length.
func (d deployment) record(t *testing.T, length time.Duration, rules string) (series []string) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		var registries []*prometheus.Registry
		for range 3 {
			reg := prometheus.NewRegistry()
			registries = append(registries, reg)
			client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: redlockprom.New(reg, d.metrics).Trace()})
			go d.program(t.Context(), client)
		}
		if d.trouble != nil {
			time.AfterFunc(began, func() { d.trouble(t, nodes) })
		}

		series = defaultTiming.scrapeFor(t, "settle", length, rules, registries...)
	})
	return series
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// work returns a job that takes d.
func work(d time.Duration) func(context.Context, *redlock.Lock) error {
	return func(ctx context.Context, _ *redlock.Lock) error {
		sleep(ctx, d)
		return ctx.Err()
	}
}

func TestNoShippedAlertFiresForAnIntendedWait(t *testing.T) {
	rules := readRules(t)
	programs := map[string]func(ctx context.Context, client *redlock.Client){
		"standbys": func(ctx context.Context, client *redlock.Client) {
			assert.Error(t, client.Lead(ctx, "settler", 10*time.Second, work(24*hour)))
		},
		"hosts that wait for a job of an hour": func(ctx context.Context, client *redlock.Client) {
			job, err := once.New(client, "settle", once.Day, nil)
			settle := func(ctx context.Context, _ once.Period, lock *redlock.Lock) error { return work(hour)(ctx, lock) }
			for assert.NoError(t, err) && sleep(ctx, time.Minute) {
				_ = job.Do(ctx, settle, redlock.WaitAtMost(hour)) // a waiter may give up just before the job ends
			}
		},
	}

	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const length = hour + 15*time.Minute
			const twoHostsWait = `sum(min_over_time(redlock_waiting[50m])) == 2`
			series := deployment{program: program}.record(t, length, rules+twoHostsWait)

			var b strings.Builder
			expect(&b, "absent("+twoHostsWait+")", hour, "")
			expect(&b, everFiring, length, "")
			defaultTiming.checkRules(t, rules, series, b.String())
		})
	}
}

// withRunbooksRule appends the group of the runbook's optional rule to the shipped rules.
func withRunbooksRule(t *testing.T, rules string) string {
	return rules + groupsOf(t, "../docs/alerts_waiting.yaml")
}

// groupsOf returns the groups of a rule file, in a form that can follow the text of another.
func groupsOf(t *testing.T, path string) string {
	_, groups, found := strings.Cut(readFile(t, path), "\ngroups:\n")
	require.True(t, found)
	return groups
}

// serve returns a program that uses the lock "ledger" and another lock after each pause. It also has
// a standby or a leader.
func serve(pause time.Duration, call ...redlock.CallOption) func(context.Context, *redlock.Client) {
	return func(ctx context.Context, client *redlock.Client) {
		go func() { _ = client.Lead(ctx, "settler", 30*time.Second, work(24*hour)) }()
		for sleep(ctx, pause) {
			for _, name := range []string{"ledger", "other"} {
				go func() { _ = client.Do(ctx, name, 10*time.Second, work(time.Second), call...) }()
			}
		}
	}
}

func labelLedger(name string) string {
	if name == "ledger" {
		return name
	}
	return ""
}

// holdLedger returns a holder that exports no metrics, and keeps the lock for d.
func holdLedger(d time.Duration) func(*testing.T, []*redlocktest.Node) {
	return func(t *testing.T, nodes []*redlocktest.Node) {
		assert.NoError(t, redlocktest.NewClient(t, nodes, nil).Do(t.Context(), "ledger", 30*time.Second, work(d)))
	}
}

func outage(_ *testing.T, nodes []*redlocktest.Node) {
	for _, n := range nodes {
		n.Down()
		time.AfterFunc(repaired-began, n.Up)
	}
}

func TestTheRunbooksRuleFiresForAStuckLock(t *testing.T) {
	rules := withRunbooksRule(t, readRules(t))
	giveUp := redlock.WaitAtMost(2 * time.Second)
	stuck := holdLedger(repaired - began)

	for _, test := range []struct {
		name    string
		program func(context.Context, *redlock.Client)
		trouble func(*testing.T, []*redlocktest.Node)
		alert   string // empty if no alert may fire
	}{
		{name: "callers give up", program: serve(13*time.Second, giveUp), trouble: stuck, alert: "RedlockCallersWait"},
		{name: "rare callers give up", program: serve(4*time.Minute, giveUp), trouble: stuck, alert: "RedlockCallersWait"},
		{name: "callers wait", program: serve(13 * time.Second), trouble: stuck, alert: "RedlockCallersWait"},
		{name: "callers give up during a healthy hold", program: serve(13*time.Second, giveUp), trouble: holdLedger(9 * time.Minute)},
		{name: "callers wait during a healthy hold", program: serve(13 * time.Second), trouble: holdLedger(9 * time.Minute)},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			d := deployment{metrics: &redlockprom.Options{Lock: labelLedger}, program: test.program, trouble: test.trouble}

			var b strings.Builder
			expect(&b, everFiring, began, "")
			expect(&b, firing, began+15*time.Minute, test.alert)
			expect(&b, firing, repaired+5*time.Minute, "")
			expect(&b, everFiring, hour, test.alert)
			defaultTiming.checkRules(t, rules, d.record(t, hour, rules), b.String())
		})
	}
}

func TestTheRunbooksRuleDoesNotBlameALockForAnOutage(t *testing.T) {
	rules := withRunbooksRule(t, readRules(t))
	d := deployment{metrics: &redlockprom.Options{Lock: labelLedger}, program: serve(13 * time.Second), trouble: outage}

	var b strings.Builder
	expect(&b, firing, repaired-time.Minute, "RedlockOutage")
	expect(&b, `max_over_time(ALERTS{alertname="RedlockCallersWait", alertstate="firing"}[1h])`, hour, "")
	defaultTiming.checkRules(t, rules, d.record(t, hour, rules), b.String())
}
