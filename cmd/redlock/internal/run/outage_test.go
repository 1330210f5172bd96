//go:build unix

package run

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

const (
	outageBegins = "no quorum; waiting for the nodes"
	outageEnds   = "a quorum of nodes answers again"
)

var waitingCommands = []string{"run -wait 12h", "once -period day -wait 12h"}

// A fault is a way in which an embedded node fails.
type fault struct{ begin, end func(*embedded.Node) }

var unreachable = map[string]fault{
	"refusing": {begin: (*embedded.Node).Down, end: (*embedded.Node).Up},
	"hung":     {begin: (*embedded.Node).Hang, end: (*embedded.Node).Resume},
}

// A host runs one command on three embedded nodes, with the real transport and in fake time.
type host struct {
	t     *testing.T
	nodes []*embedded.Node
	exit  chan exit.Code

	mu  sync.Mutex
	log []string // guarded by mu
}

func withHost(t *testing.T, test func(h *host)) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := embedded.Start(3)
		t.Cleanup(func() {
			stop()
			time.Sleep(time.Minute) // lets the clients' goroutines exit
		})
		test(&host{t: t, nodes: nodes, exit: make(chan exit.Code, 1)})
	})
}

// forEachOutage runs test for each waiting command, each kind of fault and each pair of nodes.
func forEachOutage(t *testing.T, test func(h *host, line string, f fault, failing []*embedded.Node)) {
	for _, line := range waitingCommands {
		for name, f := range unreachable {
			for healthy := range sampling.Size(3, 1) {
				t.Run(fmt.Sprintf("%s, %s except node %d", line, name, healthy), func(t *testing.T) {
					withHost(t, func(h *host) { test(h, line, f, slices.Delete(slices.Clone(h.nodes), healthy, healthy+1)) })
				})
			}
		}
	}
}

func (h *host) Write(line []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.log = append(h.log, string(line))
	return len(line), nil
}

// logged returns the lines of the log that contain text.
func (h *host) logged(text string) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.log), func(line string) bool { return !strings.Contains(line, text) })
}

func (h *host) newClient(opts *redlock.Options) *redlock.Client {
	var options []*redis.Options
	for _, n := range h.nodes {
		options = append(options, n.Options())
	}
	client, err := redlock.New(options, opts)
	assert.NoError(h.t, err)
	h.t.Cleanup(func() { _ = client.Close() })
	return client
}

// start starts a command whose job succeeds at once.
func (h *host) start(line string) {
	args := strings.Fields(line + threeNodes + " settle job")
	go func() {
		h.exit <- exit.CodeOf(runOnce(h.t.Context(), args, h, func(ctx context.Context, v *invocation) error {
			v.client = h.newClient(&redlock.Options{
				RetryFor:     v.masters.Timeout().RetryFor,
				RestartGuard: v.masters.RestartGuard,
				Trace:        v.outages.Trace(),
			})
			return v.run(ctx, func() (bool, error) { return true, nil })
		}))
	}()
}

// holdLock lets another host hold the lock with the given TTL, until that host loses it.
func (h *host) holdLock(ttl time.Duration) {
	client := h.newClient(&redlock.Options{StopMargin: 5 * time.Second})
	go func() {
		_ = client.Do(h.t.Context(), "settle", ttl, func(ctx context.Context, _ *redlock.Lock) error {
			<-ctx.Done()
			return nil
		})
	}()
	time.Sleep(time.Second)
}

// awaitWarning returns the time until an outage is logged, and checks that the warning names exactly the
// failing nodes.
func (h *host) awaitWarning(failing []*embedded.Node) time.Duration {
	began := time.Now()
	for len(h.logged(outageBegins)) == 0 {
		require.Less(h.t, time.Since(began), 10*time.Minute, "the outage is not logged")
		time.Sleep(100 * time.Millisecond)
	}

	warning := h.logged(outageBegins)[0]
	for _, n := range h.nodes {
		assert.Equal(h.t, slices.Contains(failing, n), strings.Contains(warning, n.Addr()), "%v in %s", n, warning)
	}
	return time.Since(began)
}

func each(nodes []*embedded.Node, do func(*embedded.Node)) {
	for _, n := range nodes {
		do(n)
	}
}

func TestAWaitingCommandLogsAnOutageAtItsStartOnce(t *testing.T) {
	forEachOutage(t, func(h *host, line string, f fault, failing []*embedded.Node) {
		each(failing, f.begin)
		h.start(line)
		assert.Less(h.t, h.awaitWarning(failing), 10*time.Second)

		time.Sleep(30 * time.Second)
		assert.Len(h.t, h.logged(""), 1)

		each(failing, f.end)
		assert.Zero(h.t, <-h.exit)
		assert.Len(h.t, h.logged(outageEnds), 1)
		assert.Len(h.t, h.logged(""), 2)
	})
}

func TestAWaitingCommandLogsAnOutageThatBeginsDuringALongWait(t *testing.T) {
	const ttl = 30 * time.Second
	forEachOutage(t, func(h *host, line string, f fault, failing []*embedded.Node) {
		h.holdLock(ttl)
		h.start(line)
		time.Sleep(2*time.Minute + 10*time.Second) // just after an extension and a read of the record
		assert.Empty(h.t, h.logged(""))

		// A waiting run sends commands only to the node of its queue. If that node works, nothing
		// shows the outage until the holder gives up the lock.
		limit := 20 * time.Second
		if strings.HasPrefix(line, "run") && !slices.ContainsFunc(failing, hasQueue) {
			limit = ttl
		}
		each(failing, f.begin)
		assert.Less(h.t, h.awaitWarning(failing), limit)

		time.Sleep(30 * time.Second)
		assert.Len(h.t, h.logged(""), 1)
	})
}

func hasQueue(n *embedded.Node) bool { return slices.Contains(n.Keys(), "settle (waiting)") }

// The holder survives, so the waiter returns to a queue without another attempt.
func TestAWaitingCommandLogsEachOutage(t *testing.T) {
	forEachOutage(t, func(h *host, line string, f fault, failing []*embedded.Node) {
		h.holdLock(time.Hour)
		each(failing, f.begin)
		h.start(line)
		h.awaitWarning(failing)
		time.Sleep(30 * time.Second)
		each(failing, f.end)
		time.Sleep(20 * time.Second)
		assert.Len(h.t, h.logged(outageEnds), 1)

		each(h.nodes, f.begin)
		time.Sleep(20 * time.Second)
		assert.Len(h.t, h.logged(outageBegins), 2)
		assert.Len(h.t, h.logged(""), 3)
	})
}

func TestReadsDoNotEndAnOutageOfWrites(t *testing.T) {
	for _, line := range waitingCommands {
		withHost(t, func(h *host) {
			full := h.nodes[:2]
			each(full, (*embedded.Node).Fill)
			h.start(line)
			assert.Less(h.t, h.awaitWarning(full), 10*time.Second, line)

			time.Sleep(30 * time.Second)
			assert.Len(h.t, h.logged(""), 1, line)
		})
	}
}

func TestACommandThatWaitsForAnotherPeriodLogsAnOutage(t *testing.T) {
	withHost(t, func(h *host) {
		h.holdLock(time.Hour)
		h.start("once -period day")
		time.Sleep(time.Minute)
		each(h.nodes[:2], (*embedded.Node).Down)
		assert.Less(h.t, h.awaitWarning(h.nodes[:2]), 20*time.Second)
	})
}

func TestAWaitingCommandDoesNotLogTheStallsThatItsRetriesCover(t *testing.T) {
	stalls := 12
	if sampling.Quick() {
		stalls = 3
	}

	for flags, stall := range map[string]time.Duration{"": 250 * time.Millisecond, "-retry-for 20s": 10 * time.Second} {
		for _, line := range waitingCommands {
			withHost(t, func(h *host) {
				h.holdLock(time.Hour)
				h.start(line + " " + flags)
				for range stalls {
					each(h.nodes, (*embedded.Node).Hang)
					time.Sleep(stall)
					each(h.nodes, (*embedded.Node).Resume)
					time.Sleep(7 * time.Second)
				}
				assert.Empty(h.t, h.logged(""), "%s %s", line, flags)
			})
		}
	}
}

func TestAWaitingCommandDoesNotLogABriefRefusalAtItsStart(t *testing.T) {
	for _, line := range waitingCommands {
		withHost(t, func(h *host) {
			each(h.nodes, (*embedded.Node).Down)
			h.start(line)
			time.Sleep(200 * time.Millisecond)
			each(h.nodes, (*embedded.Node).Up)
			assert.Zero(h.t, <-h.exit)
			assert.Empty(h.t, h.logged(""), line)
		})
	}
}

func TestAnOutageEndsOnlyWhenTheRestartedNodesVote(t *testing.T) {
	for _, line := range waitingCommands {
		withHost(t, func(h *host) {
			each(h.nodes, (*embedded.Node).Down)
			h.start(line + " -restart-guard 30s")
			time.Sleep(5 * time.Second)
			each(h.nodes, (*embedded.Node).Up)
			time.Sleep(20 * time.Second)
			assert.Empty(h.t, h.logged(outageEnds), line)

			assert.Zero(h.t, <-h.exit)
			assert.Len(h.t, h.logged(outageEnds), 1, line)
		})
	}
}

func TestAWaitWithAQuorumLogsNoOutage(t *testing.T) {
	for _, line := range waitingCommands {
		for name, f := range unreachable {
			withHost(t, func(h *host) {
				h.holdLock(30 * time.Second)
				f.begin(h.nodes[0])
				h.start(line)
				time.Sleep(time.Minute)
				assert.Empty(h.t, h.logged(""), "%s beside a %s node", line, name)
			})
		}

		withHost(t, func(h *host) {
			began := time.Now()
			h.start(line + " -restart-guard 30s")
			assert.Zero(h.t, <-h.exit)
			assert.Greater(h.t, time.Since(began), 30*time.Second, "the nodes have just started")
			assert.Empty(h.t, h.logged(""), line)
		})
	}
}

func TestACommandThatDoesNotWaitLeavesAnOutageToItsError(t *testing.T) {
	for _, line := range []string{"run", "once -period day"} {
		for name, f := range unreachable {
			withHost(t, func(h *host) {
				each(h.nodes[:2], f.begin)
				h.start(line)
				assert.Equal(h.t, exit.NoQuorum, <-h.exit)
				assert.Empty(h.t, h.logged(""), "%s with %s nodes", line, name)
			})
		}
	}
}
