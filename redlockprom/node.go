package redlockprom

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// answerTimes are buckets that range from a local server to a slow, distant one.
var answerTimes = []float64{.00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5}

// nodeVectors holds the metrics for all nodes.
type nodeVectors struct {
	up, votesAt                *prometheus.GaugeVec
	seconds                    *prometheus.HistogramVec
	answers, healed, forgotten *prometheus.CounterVec
}

func newNodeVectors(r registry) *nodeVectors {
	return &nodeVectors{
		up:        r.gauge("node_up", "Whether the node answers, and refuses nothing.", "node"),
		votesAt:   r.gauge("node_votes_at_timestamp_seconds", "Unix time from which the node votes after its latest restart, or 0 if no restart was seen.", "node"),
		seconds:   r.histogram("node_seconds", "Time from the first send of a round to the node's answer or its timeout.", answerTimes, "node"),
		answers:   r.counter("node_answers_total", "Answers of the node, by operation and vote.", "node", "op", "vote"),
		healed:    r.counter("node_healed_total", "Keys of held locks and job records that the node was given later than others, or again.", "node"),
		forgotten: r.counter("node_forgotten_total", "Keys of held locks that the node had, and has lost.", "node"),
	}
}

// nodeMetrics holds the metrics for one node.
type nodeMetrics struct {
	name              string
	seconds           prometheus.Observer
	healed, forgotten prometheus.Counter
	votesAt           prometheus.Gauge
	answers           [node.OpCount][node.VoteNotSent + 1]atomic.Pointer[prometheus.Counter]
	vectors           *nodeVectors

	troubled atomic.Bool // silent is set, or an operation is refused
	mu       sync.Mutex  // guards all below, and changes of troubled
	up       prometheus.Gauge
	silent   bool
	refused  [node.OpCount]bool
}

func (v *nodeVectors) of(name string) *nodeMetrics {
	n := &nodeMetrics{
		name: name, vectors: v,
		up: v.up.WithLabelValues(name), votesAt: v.votesAt.WithLabelValues(name),
		seconds: v.seconds.WithLabelValues(name), healed: v.healed.WithLabelValues(name), forgotten: v.forgotten.WithLabelValues(name),
	}
	n.up.Set(1)
	return n
}

// counter returns the answer counter for op and vote.
func (n *nodeMetrics) counter(op node.Op, vote node.Vote) prometheus.Counter {
	known := &n.answers[op][vote]
	if c := known.Load(); c != nil {
		return *c
	}
	c := n.vectors.answers.WithLabelValues(n.name, op.String(), strings.ReplaceAll(vote.String(), " ", "_"))
	known.Store(&c)
	return c
}

// note applies change to the node's state and updates the up gauge.
func (n *nodeMetrics) note(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
	troubled := n.silent || n.refused != [node.OpCount]bool{}
	n.troubled.Store(troubled)
	if troubled {
		n.up.Set(0)
	} else {
		n.up.Set(1)
	}
}

func (m *Metrics) answered(i redlock.AnsweredInfo) {
	n := m.byNode.get(i.Node)
	n.counter(i.Op, i.Vote).Inc()
	if i.Op == node.OpQueue { // its latency depends on the holder, and support is optional
		return
	}
	if i.Vote != node.VoteNotSent {
		n.seconds.Observe(i.Elapsed.Seconds())
	}
	// A successful reply also marks the node as healthy. NodeChanged is not enough, because the
	// client that saw the failure may have been closed since.
	if refuses := i.Vote == node.VoteError; refuses || n.troubled.Load() && i.Vote.Replied() {
		n.note(func() {
			if i.Op == node.OpAcquire { // clear errors from when the node was full, loading or a replica
				n.refused = [node.OpCount]bool{}
			}
			n.silent, n.refused[i.Op] = false, refuses
		})
	}
}

func (m *Metrics) nodeChanged(h redlock.NodeHealth) {
	n := m.byNode.get(h.Node)
	if !h.VotesAt.IsZero() {
		n.votesAt.Set(float64(h.VotesAt.UnixMilli()) / 1000)
	}
	n.note(func() {
		n.silent = h.State == redlock.NodeSuspect || h.State == redlock.NodeDown
		if h.State == redlock.NodeUp { // the client has no fault left to check again
			n.refused = [node.OpCount]bool{}
		}
	})
}

func (m *Metrics) repaired(_ context.Context, i redlock.RepairedInfo) {
	n := m.byNode.get(i.Node)
	n.healed.Inc()
	if i.Forgot {
		n.forgotten.Inc()
	}
}

func (m *Metrics) orphan(i redlock.OrphanInfo) {
	m.orphans.WithLabelValues(validLabel(i.Node), i.State.String()).Inc()
}
