package redlockgocron_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

// A candidate is a running Elector with its own client.
type candidate struct {
	*redlockgocron.Elector
	client *redlock.Client
	cut    atomic.Bool // the client's requests are lost
	resign context.CancelFunc
	result chan error // receives the result of Run
}

// A link is a candidate's connection to a node.
type link struct {
	node.Node
	cut  *atomic.Bool
	hung *redlocktest.Node // receives the requests while cut is set
}

func (l link) Send(r *node.Request) {
	if l.cut.Load() {
		l.hung.Send(r)
	} else {
		l.Node.Send(r)
	}
}

// campaign starts a candidate, and returns when it leads or waits.
func (f *fleet) campaign(opts *redlock.Options) *candidate {
	c := &candidate{result: make(chan error, 1)}
	hung := redlocktest.NewNode("hung", nil)
	hung.Hang()
	var links []node.Node
	for _, n := range f.nodes {
		links = append(links, link{n.Conn(), &c.cut, hung})
	}
	var err error
	c.client, err = redlock.NewFrom(links, opts)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { _ = c.client.Close() })
	c.Elector, err = redlockgocron.NewElector(c.client, "leader", ttl)
	require.NoError(f.t, err)
	ctx, cancel := context.WithCancel(f.t.Context())
	c.resign = cancel
	go func() { c.result <- c.Run(ctx) }()
	synctest.Wait()
	return c
}

func (c *candidate) leads() bool { return c.IsLeader(context.Background()) == nil }

// startElectors starts a scheduler with its own candidate for each offset. The first leads.
func (f *fleet) startElectors(offsets ...time.Duration) []*candidate {
	var all []*candidate
	for i, offset := range offsets {
		all = append(all, f.campaign(nil))
		f.schedule(offset, f.job(i), gocron.WithDistributedElector(all[i]))
	}
	return all
}

func TestElectorRunsAJobOncePerPeriod(t *testing.T) {
	for name, fault := range nodeFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				f.startElectors(offsets...)
				f.sleepUntil(2*period + time.Second/2)
				fault(f.nodes[0])
				assert.Equal(t, slices.Repeat([]int{1}, 20), f.counts(20))
			})
		})
	}
}

func TestCrashedLeaderIsReplacedWithinTheTTLAndASecond(t *testing.T) {
	for name, crash := range map[string]func(*candidate){
		"closed":  func(c *candidate) { _ = c.client.Close() },
		"cut off": func(c *candidate) { c.cut.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				all := f.startElectors(offsets...)
				f.sleepUntil(period / 2)
				// The worst case is a crash just after an extension.
				for n := f.nodes[0].Count(node.OpExtend); f.nodes[0].Count(node.OpExtend) == n; synctest.Wait() {
					time.Sleep(time.Millisecond)
				}
				crash(all[0])
				crashed := time.Now()
				for !slices.ContainsFunc(all[1:], (*candidate).leads) {
					require.Less(t, time.Since(crashed), ttl+time.Second)
					time.Sleep(time.Millisecond)
				}
				assert.False(t, all[0].leads())
				assert.GreaterOrEqual(t, time.Since(crashed), ttl-time.Millisecond, "the lock was released")
				t.Log("replaced after", time.Since(crashed))
				assert.Equal(t, []int{1, 1, 1}, f.counts(3))
			})
		})
	}
}

func TestChangeOfLeaderCanRepeatOrMissAPeriod(t *testing.T) {
	const s = time.Second
	resign := func(c *candidate) { c.resign() }
	for name, test := range map[string]struct {
		offsets []time.Duration
		at      time.Duration
		end     func(*candidate)
		want    []int
	}{
		"resigns after all timers":     {[]time.Duration{0, 2 * s}, 3 * s, resign, []int{1, 1}},
		"resigns to a later timer":     {[]time.Duration{0, 2 * s}, s, resign, []int{2, 1}},
		"resigns to an earlier timer":  {[]time.Duration{2 * s, 0}, s, resign, []int{0, 1}},
		"crashes just before a period": {[]time.Duration{0, 2 * s}, -s, func(c *candidate) { _ = c.client.Close() }, []int{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				all := f.startElectors(test.offsets...)
				f.sleepUntil(test.at)
				test.end(all[0])
				assert.Equal(t, test.want, f.counts(2))
			})
		})
	}
}

func TestElectorCampaignsAgainAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.startElectors(0)
		f.sleepUntil(period / 2)
		f.setQuorum((*redlocktest.Node).Down)
		f.sleepUntil(period + period/2)
		f.setQuorum((*redlocktest.Node).Up)
		assert.Equal(t, []int{1, 0, 1}, f.counts(3))
	})
}

// A pausedClock advances without firing timers, as the clock of a suspended process does.
type pausedClock struct {
	clock.Clock
	skipped atomic.Int64
}

func (c *pausedClock) Now() time.Duration { return c.Clock.Now() + time.Duration(c.skipped.Load()) }

func TestIsLeaderDoesNotDependOnTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		paused := &pausedClock{Clock: clock.System()}
		c := newFleet(t).campaign(&redlock.Options{Clock: paused})
		require.NoError(t, c.IsLeader(t.Context()))
		paused.skipped.Store(int64(ttl))
		assert.ErrorIs(t, c.IsLeader(t.Context()), redlockgocron.ErrNotLeader)
	})
}

func TestRunResignsWhenItIsStopped(t *testing.T) {
	for name, test := range map[string]struct {
		stop func(*candidate)
		want error
	}{
		"cancelled": {func(c *candidate) { c.resign() }, context.Canceled},
		"shut down": {func(c *candidate) { _ = c.client.Shutdown(context.Background()) }, redlock.ErrClosed},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t)
				first, second := f.campaign(nil), f.campaign(nil)
				require.ErrorIs(t, second.IsLeader(t.Context()), redlockgocron.ErrNotLeader)
				test.stop(first)
				require.ErrorIs(t, <-first.result, test.want)
				assert.ErrorIs(t, first.IsLeader(t.Context()), redlockgocron.ErrNotLeader)
				time.Sleep(time.Second)
				assert.True(t, second.leads())
			})
		})
	}
}

func TestRunReturnsAnErrorThatWaitingCannotFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t)
		f.setQuorum(func(n *redlocktest.Node) { n.Answer(node.ErrConfig) })
		c := f.campaign(nil)
		require.Len(t, c.result, 1, "Run is still waiting")
		assert.ErrorIs(t, <-c.result, redlock.ErrNoQuorum)
	})
}

func TestRunCanBeRepeatedButNotOverlapped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFleet(t).campaign(nil)
		require.ErrorIs(t, c.Run(t.Context()), redlock.ErrInvalid)
		require.True(t, c.leads())

		c.resign()
		require.ErrorIs(t, <-c.result, context.Canceled)
		require.ErrorContains(t, c.IsLeader(t.Context()), "Run is not running")
		go func() { c.result <- c.Run(t.Context()) }()
		synctest.Wait()
		assert.True(t, c.leads())
	})
}

func TestAnElectorsNameSurvivesTheReuseOfItsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Owner: "candidate"})
		buffer := []byte("first")
		elector, err := redlockgocron.NewElector(client, unsafe.String(&buffer[0], len(buffer)), ttl)
		require.NoError(t, err)
		copy(buffer, "later")

		go func() { _ = elector.Run(t.Context()) }()
		synctest.Wait()
		owner, err := client.Leader(t.Context(), "first")
		require.NoError(t, err)
		assert.Equal(t, "candidate", owner)
	})
}
