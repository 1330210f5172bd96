package redlockprom_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
)

const (
	second = time.Second
	minute = time.Minute
)

// timings have the scrapes between the evaluations.
var timings = []timing{
	defaultTiming,
	{scrape: minute, evaluation: 15 * second, offset: 10 * second},
	{scrape: 15 * second, evaluation: minute, offset: 50 * second},
	{scrape: 15 * second, evaluation: 15 * second, offset: 5 * second},
}

// A scenario is what happens on a host whose client has succeeded once, five minutes earlier.
type scenario struct {
	name    string
	nodes   int
	options redlock.Options
	begin   func(h host) // is called two seconds before a scrape

	alert    string        // the only alert that may fire; empty if none may
	from, to time.Duration // the alert must fire throughout this time after begin
}

var outageScenarios = []scenario{
	{
		name: "an outage of a busy client", nodes: 3,
		begin: func(h host) {
			h.every(10*second, h.try)
			time.AfterFunc(15*second, h.stopAll)
		},
		alert: "RedlockOutage", from: 4 * minute, to: 25 * minute,
	},
	{
		name: "an outage with an attempt every five minutes", nodes: 3,
		begin: func(h host) {
			h.stopAll()
			h.every(5*minute, h.try)
		},
		alert: "RedlockOutage", from: 2 * minute, to: 25 * minute,
	},
	{
		name: "a success and a failure before one scrape", nodes: 3,
		begin: func(h host) {
			h.try()
			time.AfterFunc(second, h.fail)
		},
	},
	{
		name: "a success, a scrape and a failure", nodes: 3,
		begin: func(h host) {
			h.try()
			time.AfterFunc(5*second, h.fail)
		},
	},
	{
		name: "a failure, a scrape and a success", nodes: 3,
		begin: host.failAndRetry,
	},
}

var nodeScenarios = []scenario{
	{
		name: "one of three nodes is down for a job that runs every ten minutes", nodes: 3,
		begin: func(h host) {
			h.nodes[0].Down()
			h.every(10*minute, h.try)
		},
		alert: "RedlockNoSpareNode", from: 16 * minute, to: 25 * minute,
	},
	{
		name: "one of three nodes is down while RedlockOutage is often pending", nodes: 3,
		begin: func(h host) {
			h.nodes[0].Down()
			h.every(5*minute, h.failAndRetry)
		},
		alert: "RedlockNoSpareNode", from: 16 * minute, to: 25 * minute,
	},
	{
		name: "a node restarts too often to vote", nodes: 3, options: redlock.Options{RestartGuard: 30 * second},
		begin: func(h host) {
			h.every(20*second, func() { h.nodes[0].Restart(); h.try() })
		},
		alert: "RedlockNoSpareNode", from: 6 * minute, to: 25 * minute,
	},
	{
		name: "one of five nodes is down for a job that runs every 15 minutes", nodes: 5,
		begin: func(h host) {
			h.nodes[0].Down()
			h.every(15*minute, h.try)
		},
		alert: "RedlockNodeDown", from: 26 * minute, to: 26 * minute,
	},
	{
		name: "one of five nodes is down while RedlockNoSpareNode is often pending", nodes: 5,
		begin: func(h host) {
			h.nodes[0].Down()
			h.every(20*second, h.try)
			h.every(4*minute, func() { h.stopFor(h.nodes[1], minute) })
		},
		alert: "RedlockNodeDown", from: 11 * minute, to: 25 * minute,
	},
	{
		name: "a node is down during one job", nodes: 3,
		begin: func(h host) {
			h.stopFor(h.nodes[0], minute)
			h.hold(minute)
		},
	},
	{
		name: "a holder confirms its lock after each restart of a node that keeps its data", nodes: 3,
		begin: func(h host) {
			h.every(minute, func() { h.stopFor(h.nodes[0], second) })
			h.hold(20 * minute)
		},
	},
	{
		name: "each job repairs a node that has refused it", nodes: 3,
		begin: func(h host) {
			h.every(minute, func() {
				h.nodes[0].Set("ledger", "loser", 300*time.Millisecond)
				h.hold(5 * second)
			})
		},
	},
	{
		name: "a foreign key delays a job every five minutes", nodes: 3, options: redlock.Options{LossGuard: 30 * second},
		begin: func(h host) {
			h.nodes[0].Set("ledger", "foreign", hour)
			h.every(5*minute, func() { h.hold(second) })
		},
		alert: "RedlockLocksDelayed", from: 16 * minute, to: 25 * minute,
	},
	{
		name: "a foreign key delays two jobs around one scrape", nodes: 3, options: redlock.Options{LossGuard: 30 * second},
		begin: func(h host) {
			h.nodes[0].Set("ledger", "foreign", hour)
			h.hold(second)
			h.hold(second)
		},
	},
}

var eventScenarios = []scenario{
	{
		name: "a node forgets a key", nodes: 3,
		begin: func(h host) {
			time.AfterFunc(second, h.nodes[0].Forget)
			h.hold(20 * second)
		},
		alert: "RedlockNodeForgets", from: 2 * minute, to: 9 * minute,
	},
	{
		name: "a lock expires", nodes: 3,
		begin: func(h host) { _, _ = h.client.TryAcquire(h.t.Context(), "ledger", 10*second) },
		alert: "RedlockLockLost", from: 2 * minute, to: 9 * minute,
	},
	{
		name: "a store rejects a write", nodes: 3,
		begin: func(h host) { _ = h.metrics.StaleWrite("ledger", fence.ErrStale) },
		alert: "RedlockStaleWrite", from: 2 * minute, to: 9 * minute,
	},
}

var statusScenarios = []scenario{
	{
		name: "status reports a failed job", nodes: 3,
		begin: func(h host) { h.runStatus(report{jobFailed: true}, hour) },
		alert: "RedlockJobOverdue", from: 16 * minute, to: 25 * minute,
	},
	{
		name: "status reports one of three nodes", nodes: 3,
		begin: func(h host) { h.runStatus(report{nodeDown: true}, hour) },
		alert: "RedlockNoSpareNode", from: 6 * minute, to: 25 * minute,
	},
	{
		name: "status reports one of five nodes", nodes: 5,
		begin: func(h host) { h.runStatus(report{nodeDown: true}, hour) },
		alert: "RedlockNodeDown", from: 11 * minute, to: 25 * minute,
	},
	{
		name: "status reports a failed job and a node once", nodes: 3,
		begin: func(h host) { h.runStatus(report{jobFailed: true, nodeDown: true}, minute) },
	},
}

var waitScenarios = []scenario{
	{
		name: "a caller gives up every five minutes", nodes: 3,
		begin: func(h host) {
			h.block(hour)
			h.every(5*minute, h.try)
		},
		alert: "RedlockCallersWait", from: 11 * minute, to: 25 * minute,
	},
	{
		name: "callers give up during a healthy hold", nodes: 3,
		begin: func(h host) {
			h.block(9 * minute)
			h.every(20*second, h.try)
		},
	},
	{
		name: "another job makes RedlockOutage pending", nodes: 3,
		begin: func(h host) { h.every(5*minute, h.failAndRetry) },
	},
}

func TestNoAlertDependsOnTheTimingOfPrometheus(t *testing.T) {
	rules := readRules(t)
	checkScenarios(t, rules, slices.Concat(outageScenarios, nodeScenarios, eventScenarios, statusScenarios))
}

// These scenarios need their own run, because an outage of any job suppresses the rule.
func TestTheRunbooksRuleDoesNotDependOnTheTimingOfPrometheus(t *testing.T) {
	checkScenarios(t, withRunbooksRule(t, readRules(t)), waitScenarios)
}

// checkScenarios checks the scenarios with each timing. They share one run of promtool, in which
// the label job has the name of the scenario.
func checkScenarios(t *testing.T, rules string, scenarios []scenario) {
	for _, tm := range timings {
		t.Run(fmt.Sprintf("scrape %v, evaluation %v", tm.scrape, tm.evaluation), func(t *testing.T) {
			t.Parallel()
			begin := 5*minute + tm.offset - 2*second
			end := begin + 26*minute

			var series []string
			var b strings.Builder
			for _, s := range scenarios {
				synctest.Test(t, func(t *testing.T) {
					h := newHost(t, s.nodes, s.options)
					time.AfterFunc(begin, func() { s.begin(h) })
					series = append(series, tm.scrapeFor(t, s.name, end, rules, h.registry)...)
				})

				alerts := fmt.Sprintf(`ALERTS{job=%q, alertstate="firing"}`, s.name)
				expect(&b, "group by (alertname) (max_over_time("+alerts+"[1h]))", end, s.alert)
				for at := s.from; at <= s.to; at += tm.evaluation {
					expect(&b, "group by (alertname) ("+alerts+")", begin+at, s.alert)
				}
			}
			tm.checkRules(t, rules, series, b.String())
		})
	}
}
