package redlockprom_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

// job returns the part of a lock name before the colon.
func job(name string) string {
	before, _, _ := strings.Cut(name, ":")
	return before
}

func acquire(t *testing.T, client *redlock.Client, name string) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(context.Background(), name, time.Minute)
	require.NoError(t, err)
	return lock
}

func TestTheLabelIsWhatTheFunctionMakesOfTheName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewPedanticRegistry()
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{
			Trace: redlockprom.New(reg, &redlockprom.Options{Lock: job}).Trace(),
		})
		acquire(t, client, "settle:2026-06-29")
		acquire(t, client, "settle:2026-06-30")
		acquire(t, client, "bill:2026-07")
		require.NoError(t, testutil.GatherAndCompare(reg, strings.NewReader(`
# HELP redlock_held Locks held now.
# TYPE redlock_held gauge
redlock_held{lock="bill"} 1
redlock_held{lock="settle"} 2
`), "redlock_held"))
	})
}

func TestClientsOfAProcessCountIntoTheSameMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewPedanticRegistry()
		wrapped := prometheus.WrapRegistererWith(prometheus.Labels{"region": "north"}, reg)
		for i := range 2 {
			client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Trace: redlockprom.New(wrapped, nil).Trace()})
			acquire(t, client, fmt.Sprint("job-", i))
		}
		assert.Contains(t, text(t, reg), `redlock_held{region="north"} 2`)
		assert.Panics(t, func() { redlockprom.New(wrapped, &redlockprom.Options{Lock: job}) }, "the label must be the same for all")
	})
}

func TestMetricsWithoutARegistryOnlyCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Trace: redlockprom.New(nil, nil).Trace()})
		acquire(t, client, "settle")
	})
}

func TestOnlyStaleWritesAreCounted(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	metrics := redlockprom.New(reg, nil)
	other := errors.New("disk full")
	stale := &fence.StaleError{Name: "settle", Token: 1, Have: 2}
	assert.NoError(t, metrics.StaleWrite("ledger", nil))
	assert.Contains(t, text(t, reg), `redlock_stale_writes_total{store="ledger"} 0`, "known before the first")
	assert.Equal(t, other, metrics.StaleWrite("ledger", other))
	assert.Equal(t, error(stale), metrics.StaleWrite("ledger", stale))
	assert.Contains(t, text(t, reg), `redlock_stale_writes_total{store="ledger"} 1`)
}

// The first client sees a node fail, and is closed before the node recovers. The shared gauge must
// recover when a second client gets a reply.
func TestANodeIsUpAgainOnceAnyClientHasItsAnswer(t *testing.T) {
	for name, trouble := range map[string]func(n *redlocktest.Node){
		"down":    func(n *redlocktest.Node) { n.Down() },
		"hung":    func(n *redlocktest.Node) { n.Hang() },
		"refuses": func(n *redlocktest.Node) { n.Answer(errors.New("OOM command not allowed")) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewPedanticRegistry()
				nodes := redlocktest.Nodes(3)
				opts := &redlock.Options{Trace: redlockprom.New(reg, nil).Trace()}
				first := redlocktest.NewClient(t, nodes, opts)
				trouble(nodes[2])
				lock := acquire(t, first, "one")
				_ = lock.Extend(t.Context(), time.Minute) // fails an operation that the second client never sends
				time.Sleep(time.Second)
				assert.Contains(t, text(t, reg), `redlock_node_up{node="node-3"} 0`)
				require.NoError(t, first.Close())
				nodes[2].Up()
				nodes[2].Answer(nil)
				acquire(t, redlocktest.NewClient(t, nodes, opts), "two")
				time.Sleep(time.Second)
				assert.Contains(t, text(t, reg), `redlock_node_up{node="node-3"} 1`)
			})
		})
	}
}

func TestTheWaitingGaugeCountsAnUncontendedAcquisitionAndSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewPedanticRegistry()
		nodes := redlocktest.Nodes(1)
		nodes[0].Slow(time.Millisecond)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: redlockprom.New(reg, nil).Trace()})
		go func() { _, _ = client.TryAcquire(t.Context(), "settle", time.Minute) }()
		synctest.Wait()
		require.NoError(t, testutil.GatherAndCompare(reg, strings.NewReader(`
# HELP redlock_waiting Acquisitions in progress.
# TYPE redlock_waiting gauge
redlock_waiting 1
`), "redlock_waiting"))
	})
}

func TestARestartedNodeIsUpAndHasTheTimeOfItsNextVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewPedanticRegistry()
		nodes := redlocktest.Nodes(3)
		nodes[0].Restart()
		votesAt := float64(time.Now().Add(time.Minute+602*time.Millisecond).UnixMilli()) / 1000 // with drift
		client := redlocktest.NewClient(t, nodes, &redlock.Options{RestartGuard: time.Minute, Trace: redlockprom.New(reg, nil).Trace()})
		for _, name := range []string{"during the guard", "after the guard"} {
			acquire(t, client, name)
			time.Sleep(2 * time.Minute)
			got := text(t, reg)
			assert.Contains(t, got, fmt.Sprintln(`redlock_node_votes_at_timestamp_seconds{node="node-1"}`, votesAt), name)
			assert.Contains(t, got, `redlock_node_votes_at_timestamp_seconds{node="node-2"} 0`, name)
			assert.Contains(t, got, `redlock_node_up{node="node-1"} 1`, name)
		}
	})
}

func TestADelayIsCountedAtOnceAndTimedWhenItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewPedanticRegistry()
		nodes := redlocktest.Nodes(3)
		nodes[2].Down()
		client := redlocktest.NewClient(t, nodes, &redlock.Options{LossGuard: time.Minute, Trace: redlockprom.New(reg, nil).Trace()})
		go func() { _, _ = client.Acquire(t.Context(), "settle", time.Minute, redlock.WaitAtMost(50*time.Second)) }()
		time.Sleep(time.Second)
		assert.Contains(t, text(t, reg), `redlock_node_delays_total{node="node-3"} 1`)

		nodes[0].Forget() // fails the first attempt; the wait limit interrupts the second
		time.Sleep(time.Minute)
		assert.Contains(t, text(t, reg), `redlock_node_delays_total{node="node-3"} 2`)
		assert.Regexp(t, `redlock_node_delay_seconds_total{node="node-3"} (49\.|50)`, text(t, reg))
	})
}
