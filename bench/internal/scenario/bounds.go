package scenario

import (
	"context"
	"fmt"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// Bounds checks command counts against upper limits, in cases that have no exact formula.
var Bounds = Scenario{
	Name:  "bounds",
	Title: "Commands under contention and with a faulty node",
	About: "The client cancels requests that are still unsent when a quorum has decided, so these predictions are upper limits. " +
		"Under contention, waiters hold one lock for 1 ms each. The formula is 2 commands per lock and node between clients and at most 10/9 within a client, plus 1 on the queue node for each handoff between clients. " +
		"The limits of 2.1 and 1.2 allow for failed attempts and polls. " +
		"With one node down or hung, a lock costs no more than without the fault. That count includes the hung node's backlog and the cleanup of its keys.",
	Run: func(ctx context.Context, e *Env) error {
		for _, n := range []int{1, 3, 7} {
			for _, w := range []waiters{{16, 1}, {1, 16}} {
				if err := e.boundContended(ctx, n, w); err != nil {
					return err
				}
			}
		}
		for _, n := range []int{3, 5, 7} {
			for _, fault := range []string{"one down", "one hung"} {
				if err := e.boundFault(ctx, n, fault); err != nil {
					return err
				}
			}
		}
		return nil
	},
}

// boundContended counts commands while waiters contend for one lock.
func (e *Env) boundContended(ctx context.Context, n int, w waiters) error {
	e.Say("node count %d, waiters: %v", n, w)
	f, err := fleet.Start(ctx, e.Kind, n)
	if err != nil {
		return err
	}
	defer f.Close()
	group, err := w.start(&LongTimeoutOurs, f.Addrs(), false)
	if err != nil {
		return err
	}
	defer group.Close()
	result, err := compete(ctx, f.Nodes, group, "wanted", time.Millisecond, phases{warmUp: 500 * time.Millisecond, count: checkedCountPeriod})
	if err != nil {
		return err
	}
	var commands []float64
	locks := 0
	for _, c := range result.counts {
		commands = append(commands, float64(c.commands))
		locks = max(locks, c.grants)
	}
	e.addBound([]report.Param{report.P("N", n), report.P("what", fmt.Sprint(w, " waiting"))}, commands, w.commandLimit()*float64(locks), w.queueNodeExtra()*float64(locks), locks)
	return nil
}

// boundFault counts commands while the last node is down or hung.
func (e *Env) boundFault(ctx context.Context, n int, fault string) error {
	e.Say("node count %d, %s", n, fault)
	f, err := fleet.Start(ctx, e.Kind, n)
	if err != nil {
		return err
	}
	defer f.Close()
	client, err := redlock.New(fleet.Options(f.Addrs()), &redlock.Options{NodeTimeout: time.Second})
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Connect(ctx); err != nil {
		return err
	}
	bad, counting := f.Nodes[n-1], n
	hung := fault == "one hung"
	if hung {
		err = bad.Pause()
	} else {
		counting-- // a node that is down receives no commands
		err = bad.Kill()
	}
	if err != nil {
		return err
	}
	f.Nodes = f.Nodes[:counting]
	defer func() { f.Nodes = append(f.Nodes[:counting], bad)[:n] }()
	// Reset only the healthy nodes. A hung node cannot reply, so its counts start at its launch.
	for _, node := range f.Nodes[:n-1] {
		if err := node.Reset(); err != nil {
			return err
		}
	}
	locks := fullOrQuick(e, 2000, 300)
	for i := range locks {
		l, err := client.TryAcquire(ctx, fmt.Sprint("lock-", i), time.Minute)
		if err != nil {
			return err
		}
		if err := l.Release(ctx); err != nil {
			return err
		}
	}
	if hung {
		if err := bad.Resume(); err != nil {
			return err
		}
	}
	gone, err := pollUntil(ctx, recoveryTimeout, func() (bool, error) {
		keys, err := f.Keys()
		return keys == 0, err
	})
	if err != nil {
		return err
	}
	if !gone {
		return fmt.Errorf("%s: keys remain %v after the last release", fault, recoveryTimeout)
	}
	shutdown, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	if err := client.Shutdown(shutdown); err != nil {
		return err
	}
	stats, err := f.Stats()
	if err != nil {
		return err
	}
	params := []report.Param{report.P("N", n), report.P("what", fault)}
	var commands []float64
	for _, s := range stats {
		commands = append(commands, float64(s.Locking()))
	}
	e.addBound(params, commands, float64(locks*cost.Pair(1)), 0, locks)
	return nil
}

// addBound records each node's command count and its predicted limit.
func (e *Env) addBound(params []report.Param, nodes []float64, commandLimit, queueNodeExtra float64, locks int) {
	total := 0.0
	for _, commands := range nodes {
		total += commands
	}
	n := float64(len(nodes))
	e.Add(
		report.Sample{Case: params, Quantity: "commands", Rounds: []float64{total}, Want: report.Max(n*commandLimit + queueNodeExtra)},
		report.Sample{Case: params, Quantity: "bound", Rounds: []float64{n*commandLimit + queueNodeExtra}},
		report.Sample{Case: params, Quantity: "one node", Rounds: nodes, Want: report.Max(commandLimit + queueNodeExtra)},
		report.Sample{Case: params, Quantity: "locks", Rounds: []float64{float64(locks)}},
	)
}
