package sim_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

// A holder has the key "job-1" on a server for a minute, and records its answers and reports in order.
type holder struct {
	t           *testing.T
	cluster     *sim.Cluster
	link, rival node.Node

	mu       sync.Mutex
	received []string // guarded by mu
}

func withHolder(t *testing.T, test func(t *testing.T, h *holder)) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newCluster(t, &plan.Plan{Nodes: 1, Clients: 2, Names: 1, Network: plan.Network{Delay: plan.Span{Min: ms, Max: 5 * ms}}})
		own, _ := c.Client(1)
		other, _ := c.Client(2)
		require.Equal(t, node.VoteYes, ask(own[0], node.OpAcquire, value(1), time.Minute).Vote)
		test(t, &holder{t: t, cluster: c, link: own[0], rival: other[0]})
	})
}

func (h *holder) Holder() tracking.Holder             { return h }
func (h *holder) Changed(int)                         { h.receive("report") }
func (h *holder) Answered(*node.Request, node.Answer) { h.receive("answer") }

func (h *holder) receive(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.received = append(h.received, what)
}

// take returns what the holder has received since the previous call, after waiting for the network.
func (h *holder) take() (received []string) {
	time.Sleep(100 * ms)
	h.mu.Lock()
	defer h.mu.Unlock()
	received, h.received = h.received, nil
	return received
}

func (h *holder) read() {
	h.link.(tracking.Tracker).Track("job-1", value(1), tracking.Watch{Holder: h})
}

func (h *holder) extend() {
	command := &node.Command{Op: node.OpExtend, Key: "job-1", Value: value(1), TTL: time.Minute}
	h.link.Send(&node.Request{Command: command, Timeout: 50 * ms, To: h})
}

func (h *holder) inject(step plan.Step) (end func()) {
	end, err := h.cluster.Begin(&step, 1)
	require.NoError(h.t, err)
	return end
}

func TestAServerReportsEachLossOfAWatchedKeyOnce(t *testing.T) {
	losses := map[string]func(h *holder){
		"flush":      func(h *holder) { h.inject(plan.Step{Fault: plan.Flush}) },
		"eviction":   func(h *holder) { h.inject(plan.Step{Fault: plan.Evict}) },
		"clock step": func(h *holder) { h.inject(plan.Step{Fault: plan.ClockJump, By: time.Hour}) },
		"expiry after a clock step": func(h *holder) {
			h.inject(plan.Step{Fault: plan.ClockJump, By: 50 * time.Second})
			require.Empty(h.t, h.take())
			time.Sleep(10 * time.Second)
		},
		"delete": func(h *holder) { ask(h.rival, node.OpRelease, value(1), 0) },
		"overwrite": func(h *holder) {
			swap := &node.Command{Op: node.OpSwap, Key: "job-1", Old: value(1), Value: value(2), TTL: time.Minute}
			h.rival.Send(node.NewRequest(swap, 50*ms, func(node.Answer) {}))
		},
	}
	for start, watch := range map[string]func(*holder){"read": (*holder).read, "extension": (*holder).extend} {
		for name, lose := range losses {
			withHolder(t, func(t *testing.T, h *holder) {
				watch(h)
				require.NotContains(t, h.take(), "report", start)

				lose(h)
				require.Equal(t, []string{"report"}, h.take(), "%s, %s", start, name)
				h.inject(plan.Step{Fault: plan.Flush})
				require.Empty(t, h.take(), "%s, %s", start, name)
			})
		}
	}
}

func TestAReadReportsAnEarlierLoss(t *testing.T) {
	withHolder(t, func(t *testing.T, h *holder) {
		h.inject(plan.Step{Fault: plan.Flush})
		require.Empty(t, h.take(), "SET starts no watch")
		h.read()
		require.Equal(t, []string{"report"}, h.take())
	})
}

func TestAHoldersOwnExtensionAndReleaseAreNotReported(t *testing.T) {
	withHolder(t, func(t *testing.T, h *holder) {
		h.read()
		h.extend()
		require.Equal(t, []string{"answer"}, h.take())
		ask(h.link, node.OpRelease, value(1), 0)
		require.Empty(t, h.take())
	})
}

func TestAReportNeverOvertakesAReply(t *testing.T) {
	withHolder(t, func(t *testing.T, h *holder) {
		endDelay := h.inject(plan.Step{Fault: plan.Slow, By: 15 * ms})
		h.extend()
		time.Sleep(21 * ms) // the server has executed the extension, and its reply is delayed
		endDelay()
		h.inject(plan.Step{Fault: plan.Flush})
		require.Equal(t, []string{"answer", "report"}, h.take())
	})
}

func TestAReportWaitsForAFaultUnlessItsConnectionEnds(t *testing.T) {
	for _, fault := range []string{plan.Partition, plan.HoldUp, plan.Pause} {
		for timesOut, want := range map[bool][]string{false: {"report"}, true: nil} {
			withHolder(t, func(t *testing.T, h *holder) {
				h.read()
				require.Empty(t, h.take(), fault)

				end := h.inject(plan.Step{Fault: fault})
				h.inject(plan.Step{Fault: plan.Flush})
				if timesOut {
					require.ErrorIs(t, ask(h.link, node.OpLook, "", 0).Err, node.ErrTimeout, fault)
				}
				require.Empty(t, h.take(), fault)

				end()
				require.Equal(t, want, h.take(), fault)
			})
		}
	}
}
