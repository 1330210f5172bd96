package tests

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/redlocktest"
)

// A grant is a successful acquisition. called and returned are positions in the global order of all
// calls and returns.
type grant struct {
	called, returned int64
	fence            int64
}

// A fenceStress runs clients whose wall clocks are up to two hours apart. Its nodes lose keys and
// messages and reply late, but keep their fencing counters.
type fenceStress struct {
	*rand.Rand // used only by the test's main goroutine
	nodes      []*redlocktest.Node

	events       atomic.Int64
	secondRounds atomic.Int64 // attempts that needed a second fencing round
	refused      atomic.Int64 // failed acquisitions

	mu     sync.Mutex
	grants []grant // guarded by mu
}

// within returns a random duration in [0, d).
func within(random *rand.Rand, d time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(d)))
}

// namesSharingACounter returns n lock names that map to the same fencing counter.
func namesSharingACounter(n int) (names []string) {
	for i := 0; len(names) < n; i++ {
		if name := fmt.Sprint("job-", i); crc32.ChecksumIEEE([]byte(name))%4096 == 0 {
			names = append(names, name)
		}
	}
	return names
}

// work acquires locks with one client until ctx ends.
func (s *fenceStress) work(ctx context.Context, client *redlock.Client, name string, random *rand.Rand) {
	for ctx.Err() == nil {
		called := s.events.Add(1)
		lock, err := client.TryAcquire(ctx, name, 200*time.Millisecond)
		if err != nil {
			s.refused.Add(1)
			time.Sleep(within(random, 5*time.Millisecond))
			continue
		}
		s.mu.Lock()
		s.grants = append(s.grants, grant{called, s.events.Add(1), lock.Fence()})
		s.mu.Unlock()
		time.Sleep(within(random, 5*time.Millisecond))
		if random.IntN(4) == 0 {
			_ = lock.Extend(ctx, 200*time.Millisecond)
		}
		if random.IntN(10) > 0 { // otherwise the lock is left to expire
			_ = lock.Release(ctx)
		}
	}
}

// injectFault injects one random fault, or makes all nodes reachable and fast again.
func (s *fenceStress) injectFault(names []string) {
	n := s.nodes[s.IntN(len(s.nodes))]
	switch s.IntN(7) {
	case 0:
		n.Slow(within(s.Rand, 30*time.Millisecond))
	case 1:
		n.DropReplies(s.IntN(4))
	case 2:
		n.DeliverLate(s.IntN(4), within(s.Rand, 300*time.Millisecond))
	case 3:
		n.Hang()
	case 4:
		n.Down()
	case 5: // allows two holders, whose tokens must still be in order
		for _, n := range s.nodes {
			n.Delete(names[s.IntN(len(names))])
		}
	default:
		for _, n := range s.nodes {
			n.Up()
			n.Slow(0)
		}
	}
}

func (s *fenceStress) run(t *testing.T) {
	names := namesSharingACounter(2)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	trace := &redlock.Trace{Fenced: func(_ context.Context, i redlock.FencedInfo) {
		if i.Rounds > 1 {
			s.secondRounds.Add(1)
		}
	}}
	var workers sync.WaitGroup
	for i := range 4 {
		c := clock.NewSkewed(nil)
		c.StepWall(within(s.Rand, 2*time.Hour) - time.Hour)
		client := redlocktest.NewClient(t, s.nodes, &redlock.Options{Fencing: true, Clock: c, Trace: trace})
		for _, name := range names {
			random := rand.New(rand.NewPCG(s.Uint64(), uint64(i)))
			workers.Go(func() { s.work(ctx, client, name, random) })
		}
	}
	for ctx.Err() == nil {
		s.injectFault(names)
		time.Sleep(within(s.Rand, 20*time.Millisecond))
	}
	workers.Wait()
	for _, n := range s.nodes {
		n.Up()
	}
}

// checkOrder fails the test unless all fencing tokens are unique, and each token is greater than
// those of all acquisitions that had returned before its acquisition began.
func (s *fenceStress) checkOrder(t *testing.T, label string) {
	seen := map[int64]grant{}
	for _, g := range s.grants {
		require.Positive(t, g.fence)
		other, twice := seen[g.fence]
		require.False(t, twice, "%s: %+v and %+v have the same fence", label, g, other)
		seen[g.fence] = g
	}
	for _, a := range s.grants {
		for _, b := range s.grants {
			require.False(t, a.returned < b.called && a.fence > b.fence, "%s: %+v came before %+v", label, a, b)
		}
	}
}

func TestFencesAreOrderedWhateverHappensToNodesLocksAndClocks(t *testing.T) {
	t.Parallel()
	grants, secondRounds, refused := 0, int64(0), int64(0)
	for seed := range uint64(3) {
		for _, count := range []int{1, 3, 4, 5} {
			synctest.Test(t, func(t *testing.T) {
				s := &fenceStress{Rand: rand.New(rand.NewPCG(seed, uint64(count))), nodes: redlocktest.Nodes(count)}
				s.run(t)
				s.checkOrder(t, fmt.Sprintf("seed %d, %d nodes", seed, count))
				grants, secondRounds, refused = grants+len(s.grants), secondRounds+s.secondRounds.Load(), refused+s.refused.Load()
			})
		}
	}
	t.Logf("%d locks, %d second rounds, %d acquisitions refused", grants, secondRounds, refused)
	require.Greater(t, grants, 300)
	require.Greater(t, secondRounds, int64(30))
	require.Greater(t, refused, int64(100))
}
