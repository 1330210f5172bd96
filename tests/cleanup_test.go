//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// orphanLog records what Trace tells of hunts.
type orphanLog struct {
	mu     sync.Mutex
	states map[redlock.OrphanState]int
	last   map[string]redlock.OrphanState // by key
}

func (o *orphanLog) trace() *redlock.Trace {
	o.states = make(map[redlock.OrphanState]int)
	o.last = make(map[string]redlock.OrphanState)
	return &redlock.Trace{Orphan: func(i redlock.OrphanInfo) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.states[i.State]++
		o.last[i.Key] = i.State
	}}
}

func (o *orphanLog) count(s redlock.OrphanState) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.states[s]
}

func (o *orphanLog) state(key string) redlock.OrphanState {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.last[key]
}

// withOneNodeLeft returns a client of three nodes, of which two are down.
func (o *orphanLog) withOneNodeLeft(t *testing.T) (*redlock.Client, []*redlocktest.Node) {
	t.Helper()
	nodes := redlocktest.Nodes(3)
	client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: o.trace()})
	require.NoError(t, client.Connect(ctx))
	nodes[0].Down()
	nodes[1].Down()
	return client, nodes
}

// "Absent" from a node that has not answered the SET proves nothing: the SET may
// come later.
func TestSetThatIsDeliveredAfterItsUndoIsFoundAndDeleted(t *testing.T) {
	for _, late := range []time.Duration{60 * ms, 500 * ms, 3 * time.Second, 9 * time.Second} {
		t.Run(late.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log orphanLog
				client, nodes := log.withOneNodeLeft(t)
				nodes[2].DeliverLate(1, late)
				_, err := client.TryAcquire(ctx, "late", 10*time.Second)
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				time.Sleep(late + time.Second)
				require.Zero(t, keys(nodes))
				require.Equal(t, 1, log.count(redlock.OrphanDeleted))
				require.Less(t, nodes[2].Count(node.OpRelease), 25, "an undo a second, and some to begin with")
			})
		})
	}
}

// onHeal has something done to a node just before it is healed.
type onHeal struct {
	*redlocktest.Node
	do func(n *redlocktest.Node)
}

func (o onHeal) Send(r *node.Request) {
	if r.Op == node.OpHeal {
		o.do(o.Node)
	}
	o.Node.Send(r)
}

// A node that is healed has two SETs of one lock, and the first may arrive last:
// that the release has deleted one key does not mean that none will follow.
func TestSetThatIsDeliveredAfterTheReleaseOfAHealedLockIsHunted(t *testing.T) {
	const late = 500 * ms
	for what, c := range map[string]struct {
		heal, release func(n *redlocktest.Node) // what happens to each
	}{
		"the SET is late":             {},
		"the heal is late, too":       {heal: func(n *redlocktest.Node) { n.DeliverLate(1, 3*late) }},
		"the release is lost":         {release: func(n *redlocktest.Node) { n.DeliverLate(1, time.Hour) }},
		"its answer is lost":          {release: func(n *redlocktest.Node) { n.DropReplies(1) }},
		"both SETs, and it, are late": {heal: func(n *redlocktest.Node) { n.DeliverLate(1, 3*late) }, release: func(n *redlocktest.Node) { n.DeliverLate(1, time.Hour) }},
		"the heal's answer is lost":   {heal: func(n *redlocktest.Node) { n.DropReplies(1) }},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := redlocktest.Nodes(3)
				voters := []node.Node{nodes[0], nodes[1], nodes[2]}
				if c.heal != nil {
					voters[2] = onHeal{nodes[2], c.heal}
				}
				var log orphanLog
				client, err := redlock.NewFrom(voters, &redlock.Options{Trace: log.trace()})
				require.NoError(t, err)
				t.Cleanup(func() { client.Close() })
				require.NoError(t, client.Connect(ctx))
				nodes[2].DeliverLate(1, late)
				lock, err := client.TryAcquire(ctx, "late", 10*time.Second)
				require.NoError(t, err)
				time.Sleep(60 * ms)
				require.NoError(t, lock.Extend(ctx, 10*time.Second))
				time.Sleep(60 * ms)
				if c.release != nil {
					c.release(nodes[2])
				}
				require.NoError(t, lock.Release(ctx))
				time.Sleep(4*late + time.Second)
				require.Zero(t, keys(nodes), "after the last of them has arrived")
				time.Sleep(10 * time.Second)
				require.Equal(t, 1, log.count(redlock.OrphanPending))
				require.Equal(t, 1, log.count(redlock.OrphanDeleted)+log.count(redlock.OrphanGone))
			})
		})
	}
}

func TestHuntEndsWhenTheTTLHasPassedSinceTheNodeAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log orphanLog
		client, nodes := log.withOneNodeLeft(t)
		nodes[2].DeliverLate(1, time.Hour) // never, for all that the hunt knows
		_, err := client.TryAcquire(ctx, "late", 10*time.Second)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		time.Sleep(9 * time.Second)
		require.Zero(t, log.count(redlock.OrphanGone))
		time.Sleep(3 * time.Second)
		require.Equal(t, 1, log.count(redlock.OrphanGone))
		before := nodes[2].Count(node.OpRelease)
		time.Sleep(time.Minute)
		require.Equal(t, before, nodes[2].Count(node.OpRelease))
	})
}

func TestHuntsOfANodeAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(1)
		var log orphanLog
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: log.trace()})
		require.NoError(t, client.Connect(ctx))
		nodes[0].Hang()
		const attempts = 10_500
		var all sync.WaitGroup
		for i := range attempts {
			all.Go(func() {
				_, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), time.Hour)
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
			})
		}
		all.Wait()
		time.Sleep(time.Second)
		require.Equal(t, attempts, log.count(redlock.OrphanPending))
		require.Equal(t, attempts-10_000, log.count(redlock.OrphanDropped))

		// A probe that was sent before its search was dropped still deletes the key on Resume.
		probed := map[string]bool{}
		for _, c := range nodes[0].Commands() {
			if c.Op == node.OpRelease && log.state(c.Key) == redlock.OrphanDropped {
				probed[c.Key] = true
			}
		}
		require.LessOrEqual(t, len(probed), attempts/maxAttempts+1, "at most one probe per NodeTimeout")
		nodes[0].Resume()
		time.Sleep(5 * time.Second)
		require.Equal(t, attempts-10_000-len(probed), nodes[0].Len(), "those dropped live for their TTL, the others are deleted")
	})
}

func TestSuspectGetsOneProbeAtATimeAndHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		said := make(chan string, 10)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: &redlock.Trace{
			NodeChanged: func(h redlock.NodeHealth) { said <- h.Node + " " + h.State.String() },
		}})
		require.NoError(t, client.Connect(ctx))
		nodes[0].Hang()
		lock, err := client.TryAcquire(ctx, "first", time.Minute)
		require.NoError(t, err)
		time.Sleep(60 * ms)
		require.Equal(t, "node-1 suspect", <-said)

		start, before := time.Now(), len(nodes[0].Commands())
		for i := range 100 {
			l, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), time.Minute)
			require.NoError(t, err)
			require.NoError(t, l.Extend(ctx, time.Minute))
			require.NoError(t, l.Release(ctx))
		}
		_, err = client.TryAcquire(ctx, "first", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.Zero(t, time.Since(start), "nothing waited for the suspect")
		require.LessOrEqual(t, len(nodes[0].Commands())-before, 1)

		time.Sleep(10 * time.Second)
		probes := len(nodes[0].Commands()) - before
		require.LessOrEqual(t, probes, 20, "one a second, and some to begin with")

		nodes[0].Resume()
		time.Sleep(1500 * ms)
		require.Equal(t, "node-1 up", <-said)
		require.Empty(t, said)
		require.NoError(t, lock.Release(ctx))
		require.Zero(t, nodes[0].Len())
	})
}

func TestSuspectsAreAskedWhenTheOthersCannotMakeAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		require.NoError(t, client.Connect(ctx))
		nodes[0].DropReplies(1)
		lock, err := client.TryAcquire(ctx, "job", time.Minute)
		require.NoError(t, err)
		time.Sleep(60 * ms) // node-1 is suspect
		require.NoError(t, lock.Release(ctx))
		nodes[1].Down()
		_, err = client.TryAcquire(ctx, "other", time.Minute)
		if err != nil { // it learns that node-2 is down
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			lock, err = client.TryAcquire(ctx, "other", time.Minute)
			require.NoError(t, err)
			require.NoError(t, lock.Release(ctx))
		}
	})
}

// manual is a node that answers when the test says so, also long after the
// timeout.
type manual struct{ requests chan *node.Request }

func (manual) String() string                { return "manual" }
func (manual) Connect(context.Context) error { return nil }
func (manual) Ready() bool                   { return true }
func (manual) Close() error                  { return nil }
func (m manual) Send(r *node.Request) {
	if r.Begin() {
		m.requests <- r
	}
}

// An answer to an old request clears a suspect while its probe is under way.
func TestSuspectThatWasClearedByALateAnswerIsProbedTheNextTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(2)
		slow := manual{make(chan *node.Request, 100)}
		client, err := redlock.NewFrom([]node.Node{nodes[0], nodes[1], slow}, nil)
		require.NoError(t, err)
		defer client.Close()
		yes := node.Answer{Vote: node.VoteYes}
		acquire := func(name string) {
			_, err := client.TryAcquire(ctx, name, time.Hour)
			require.NoError(t, err)
		}

		acquire("a")
		first := <-slow.requests
		time.Sleep(60 * ms) // suspect
		acquire("b")
		probe := <-slow.requests
		first.Answer(yes) // not suspect any more
		probe.Answer(yes)

		acquire("c")
		<-slow.requests
		time.Sleep(60 * ms) // suspect again
		acquire("d")
		require.Len(t, slow.requests, 1, "it is probed")
	})
}

// A key that lives for an hour is not worth an undo a second for an hour.
func TestHuntsOfLongLivedKeysPauseLonger(t *testing.T) {
	for _, c := range []struct {
		ttl, watched time.Duration
		most         int
	}{
		{10 * time.Second, 20 * time.Second, 35},
		{time.Hour, time.Hour, 80},
		{24 * time.Hour, time.Hour, 80},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log orphanLog
			client, nodes := log.withOneNodeLeft(t)
			nodes[2].DeliverLate(1, 1000*time.Hour) // lost
			_, err := client.TryAcquire(ctx, "lost", c.ttl)
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			time.Sleep(c.watched)
			require.LessOrEqual(t, nodes[2].Count(node.OpRelease), c.most, "for %v with a TTL of %v", c.watched, c.ttl)
			time.Sleep(3 * c.ttl)
			require.Equal(t, 1, log.count(redlock.OrphanGone), "in the end the node said so")
		})
	}
}

// A node that comes back gets the undos that have piled up a few at a time.
func TestUndosUnderWayAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		counted := &underWay{Node: nodes[2].Conn()}
		client, err := redlock.NewFrom([]node.Node{nodes[0].Conn(), nodes[1].Conn(), counted}, nil)
		require.NoError(t, err)
		defer client.Close()
		require.NoError(t, client.Connect(ctx))
		nodes[2].Hang()
		const orphans = 600
		var all sync.WaitGroup
		for i := range orphans { // at once, before it is known to hang
			all.Go(func() {
				lock, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), time.Hour)
				if err == nil {
					_ = lock.Release(ctx)
				}
			})
		}
		all.Wait()
		time.Sleep(time.Minute)
		nodes[2].Slow(10 * ms)
		counted.most.Store(0)
		nodes[2].Resume()
		time.Sleep(10 * time.Minute)
		require.Zero(t, nodes[2].Len())
		require.LessOrEqual(t, counted.most.Load(), int32(256))
		require.Greater(t, counted.most.Load(), int32(100), "there were many")
	})
}

// underWay counts releases that are sent and not answered.
type underWay struct {
	node.Node
	now, most atomic.Int32
}

func (n *underWay) Send(r *node.Request) {
	if r.Op != node.OpRelease {
		n.Node.Send(r)
		return
	}
	n.most.Store(max(n.most.Load(), n.now.Add(1)))
	its := node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
		n.now.Add(-1)
		r.Answer(a)
	})
	if r.Begin() {
		n.Node.Send(its)
	}
}

// An undo that is never answered proves nothing, however long ago the key was set.
func TestHuntEndsAsGoneOnlyWhenTheNodeSaysSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log orphanLog
		client, nodes := log.withOneNodeLeft(t)
		nodes[2].DropReplies(2) // the SET and its undo
		_, err := client.TryAcquire(ctx, "lost", 10*time.Second)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		nodes[2].Answer(errors.New("LOADING")) // a reply: the key's expiry runs
		time.Sleep(5 * time.Second)
		nodes[2].Hang()
		time.Sleep(12 * time.Second)
		require.Zero(t, log.count(redlock.OrphanGone), "it hangs, and has said nothing")
		time.Sleep(time.Minute)
		require.Zero(t, log.count(redlock.OrphanGone))
		require.Equal(t, 1, log.count(redlock.OrphanDropped), "in the end it is given up")
	})
}

// A brokenOff is a node whose connection ends after each command: it may have carried it out.
type brokenOff struct{ manual }

func (brokenOff) Send(r *node.Request) {
	if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteUnknown, Err: errors.New("connection reset by peer")})
	}
}

// Adding a cleanup task to a full table, which evicts the oldest task, must cost about as much
// as adding one to an empty table. The benchmark fails on the ratio of the two medians.
func BenchmarkCleanupTaskEviction(b *testing.B) {
	for b.Loop() {
		client, err := redlock.NewFrom([]node.Node{brokenOff{}}, nil)
		require.NoError(b, err)
		const most, sample = 10_000, 1001
		took := make([]time.Duration, most+sample)
		for i := range took {
			name := fmt.Sprint("job-", i)
			start := time.Now()
			_, err := client.TryAcquire(ctx, name, time.Hour)
			took[i] = time.Since(start)
			require.ErrorIs(b, err, redlock.ErrNoQuorum)
		}
		median := func(some []time.Duration) time.Duration {
			slices.Sort(some)
			return some[len(some)/2]
		}
		first, beyond := median(took[:sample]), median(took[most:])
		require.NoError(b, client.Close())
		b.ReportMetric(float64(beyond)/float64(first), "full/empty")
		require.Less(b, beyond, 8*first, "a linear scan takes about twenty times as long")
	}
}

func TestOldestHuntIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(1)
		dropped := make(map[string]bool)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: &redlock.Trace{
			Orphan: func(i redlock.OrphanInfo) {
				if i.State == redlock.OrphanDropped {
					dropped[i.Key] = true
				}
			},
		}})
		require.NoError(t, client.Connect(ctx))
		const most, more = 10_000, 100
		for i := range most + more {
			nodes[0].DropReplies(1)
			_, err := client.TryAcquire(ctx, fmt.Sprint("job-", i), time.Hour)
			require.ErrorIs(t, err, redlock.ErrNoQuorum)
			nodes[0].Hang() // so that its undo does not end the hunt
			if i%1000 == 999 {
				nodes[0].Hang()
			}
		}
		require.NotEmpty(t, dropped)
		for key := range dropped {
			var i int
			_, err := fmt.Sscanf(key, "job-%d", &i)
			require.NoError(t, err)
			require.Less(t, i, more+100, "the oldest")
		}
	})
}

// reconnecting is a node whose connection is being made, or not: requests wait until their time
// is over.
type reconnecting struct {
	node.Node
	mu   sync.Mutex
	away bool
	sent []time.Time // while it is away
}

func (n *reconnecting) Send(r *node.Request) {
	n.mu.Lock()
	away := n.away
	if away {
		n.sent = append(n.sent, time.Now())
	}
	n.mu.Unlock()
	if !away {
		n.Node.Send(r)
		return
	}
	time.AfterFunc(r.Timeout, func() { r.Withdraw(node.ErrTimeout) })
}

func (n *reconnecting) set(away bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.away = away
}

// A command that was withdrawn was the probe of a suspect when a search there was due.
func TestAWithdrawnProbeDoesNotEndASearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const way = 20 * time.Millisecond
		nodes := redlocktest.Nodes(3)
		third := &reconnecting{Node: nodes[2].Conn()}
		client, err := redlock.NewFrom([]node.Node{far{nodes[0].Conn(), way}, far{nodes[1].Conn(), way}, third}, nil)
		require.NoError(t, err)
		defer client.Close()

		occupy("other", time.Minute, nodes[0], nodes[1])
		nodes[2].DropReplies(1)
		_, err = client.TryAcquire(ctx, caseKey, time.Hour)
		require.ErrorIs(t, err, redlock.ErrHeld)
		third.set(true)
		require.Equal(t, 1, nodes[2].Len(), "an orphan")
		time.Sleep(20 * time.Second) // it is searched for, with pauses that double

		third.mu.Lock()
		last := len(third.sent) - 1
		pause := third.sent[last].Sub(third.sent[last-1]) - caseTimeout
		next := third.sent[last].Add(caseTimeout + 2*pause)
		third.mu.Unlock()
		time.Sleep(time.Until(next) - 5*time.Millisecond)
		brief, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		_, err = client.TryAcquire(brief, "another", time.Hour)
		require.ErrorIs(t, err, context.DeadlineExceeded)

		third.set(false)
		time.Sleep(30 * time.Minute)
		assert.Zero(t, nodes[2].Len(), "the orphan is still there")
	})
}

// A detour delivers requests of one kind late, and their answers, although their client has given them up.
type detour struct {
	node.Node
	op    node.Op
	takes time.Duration
}

func (n detour) Send(r *node.Request) {
	if r.Op != n.op {
		n.Node.Send(r)
		return
	}
	if r.Begin() {
		time.AfterFunc(n.takes, func() {
			n.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) { r.Answer(a) }))
		})
	}
}

// Searches for keys that live for long have long pauses. The late answer to a SET ends the pause.
func TestAKeyIsDeletedAsSoonAsItsLateSetIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 10 * time.Minute
		nodes := redlocktest.Nodes(3)
		client, err := redlock.NewFrom([]node.Node{nodes[0].Conn(), nodes[1].Conn(), detour{nodes[2].Conn(), node.OpAcquire, late}}, nil)
		require.NoError(t, err)
		defer client.Close()
		require.NoError(t, client.Connect(t.Context()))
		nodes[0].Down()
		nodes[1].Down()
		_, err = client.TryAcquire(t.Context(), "job", 2*time.Hour, redlock.WaitAtMost(10*time.Millisecond))
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		time.Sleep(late - time.Second)
		require.Zero(t, keys(nodes), "it has not arrived")
		time.Sleep(2 * time.Second)
		require.Equal(t, 1, nodes[2].Count(node.OpAcquire))
		require.Zero(t, keys(nodes))
	})
}

// The keys of a lock that is released again are looked for from then on.
func TestARepeatedReleaseIsNotGivenUpWithTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ttl = 10 * time.Second
		var log orphanLog
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: log.trace()})
		lock := caseLock(t, client, ttl)
		for _, n := range nodes {
			n.Hang()
		}
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		time.Sleep(ttl * 3 / 2)
		requireClass(t, redlock.ErrNoQuorum, lock.Release(t.Context()))
		time.Sleep(ttl * 3 / 2)
		require.Zero(t, log.count(redlock.OrphanDropped), "a search takes up to two TTLs")
		time.Sleep(ttl)
		require.Equal(t, 3, log.count(redlock.OrphanDropped))
	})
}
