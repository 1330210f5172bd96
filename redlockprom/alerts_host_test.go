package redlockprom_test

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

// A host is one target of Prometheus, with nodes of its own and a client that uses the lock "ledger".
type host struct {
	t        *testing.T
	nodes    []*redlocktest.Node
	client   *redlock.Client
	metrics  *redlockprom.Metrics
	registry *prometheus.Registry
}

// newHost returns a host that has acquired the lock and written to its store once.
func newHost(t *testing.T, nodes int, options redlock.Options) host {
	h := host{t: t, nodes: redlocktest.Nodes(nodes), registry: prometheus.NewRegistry()}
	h.metrics = redlockprom.New(h.registry, &redlockprom.Options{Lock: labelLedger})
	options.Trace = h.metrics.Trace()
	h.client = redlocktest.NewClient(t, h.nodes, &options)

	require.NoError(t, h.client.TryDo(t.Context(), "ledger", 10*second, work(0)))
	require.NoError(t, h.metrics.StaleWrite("ledger", nil))
	return h
}

// every calls do now and after each period, until the test ends.
func (h host) every(period time.Duration, do func()) {
	go func() {
		for {
			go do()
			if !sleep(h.t.Context(), period) {
				return
			}
		}
	}()
}

// try makes one attempt, which may fail.
func (h host) try() {
	_ = h.client.TryDo(h.t.Context(), "ledger", 10*second, work(0))
}

// hold waits for the lock, and holds it for d.
func (h host) hold(d time.Duration) {
	_ = h.client.Do(h.t.Context(), "ledger", 10*second, work(d))
}

// fail makes one attempt while all nodes except the first are down.
func (h host) fail() {
	for _, n := range h.nodes[1:] {
		h.stopFor(n, second)
	}
	assert.ErrorIs(h.t, h.client.TryDo(h.t.Context(), "ledger", 10*second, work(0)), redlock.ErrNoQuorum)
}

// failAndRetry fails once, and tries again five seconds later.
func (h host) failAndRetry() {
	h.fail()
	time.AfterFunc(5*second, h.try)
}

func (h host) stopFor(n *redlocktest.Node, d time.Duration) {
	n.Down()
	time.AfterFunc(d, n.Up)
}

func (h host) stopAll() {
	for _, n := range h.nodes {
		n.Down()
	}
}

// block gives the lock to another holder for d.
func (h host) block(d time.Duration) {
	for _, n := range h.nodes {
		n.Set("ledger", "another holder", d)
	}
}

// A report is what redlock status finds. The zero value is a healthy job on healthy nodes.
type report struct {
	jobFailed bool
	nodeDown  bool
}

// runStatus exports the metrics of redlock status every five minutes, which is the longest interval
// that the rules allow. The reports have the given fault for d.
func (h host) runStatus(fault report, d time.Duration) {
	gauges := promauto.With(prometheus.WrapRegistererWith(prometheus.Labels{"lock": "settle"}, h.registry))
	checked := gauges.NewGauge(prometheus.GaugeOpts{Name: "redlock_job_checked_timestamp_seconds"})
	healthy := gauges.NewGauge(prometheus.GaugeOpts{Name: "redlock_job_healthy"})
	up := gauges.NewGaugeVec(prometheus.GaugeOpts{Name: "redlock_job_node_up"}, []string{"node"})

	start := time.Now()
	h.every(5*minute, func() {
		checked.SetToCurrentTime()
		healthy.Set(1)
		for _, n := range h.nodes {
			up.WithLabelValues(n.String()).Set(1)
		}

		isFaulty := time.Since(start) < d
		if isFaulty && fault.jobFailed {
			healthy.Set(0)
		}
		if isFaulty && fault.nodeDown {
			up.WithLabelValues(h.nodes[0].String()).Set(0)
		}
	})
}
