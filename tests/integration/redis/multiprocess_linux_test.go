package redis_test

import (
	"context"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func addrs(masters []master) []string {
	all := make([]string, len(masters))
	for i, m := range masters {
		all[i] = m.String()
	}
	return all
}

// Masters are killed and restarted with their data while two processes compete for a lock. The
// processes themselves detect overlapping holds. Both must make progress while only a minority of
// the masters is down.
func TestTwoProcessesNeverHoldTheLockTogetherWhileMastersDie(t *testing.T) {
	t.Parallel()
	onLayers(t, testTwoProcesses, functional)
}

func TestSoakTwoProcessesNeverHoldTheLockTogetherWhileMastersDie(t *testing.T) {
	soak.Only(t)
	onLayers(t, testTwoProcesses, realTime)
}

func testTwoProcesses(t *testing.T, l layer) {
	masters := durable(t, 5)
	o := order{
		Addrs: addrs(masters), Name: "job", TTL: 20 * time.Second,
		Marker: filepath.Join(t.TempDir(), "inside"),
	}
	one, two := run(t, "contender", o), run(t, "contender", o)
	progress := func() {
		t.Helper()
		for range 5 {
			one.next("grant")
			two.next("grant")
		}
	}
	progress()
	rounds := l.workload(6)
	for round := range rounds {
		for _, count := range []int{1, 2, 3} {
			victims := make([]master, count)
			for i := range victims {
				victims[i] = masters[(round+2*i)%len(masters)]
				victims[i].Down()
			}
			if count <= 2 { // a quorum remains, although a held lock may have to expire first
				discard(one)
				discard(two)
				progress()
			}
			for _, m := range victims {
				m.Up()
			}
			discard(one)
			discard(two)
			progress()
		}
	}
	for _, p := range []*program{one, two} {
		p.kill()
	}
}

// discard drops the lines that the program has printed so far, and fails on any WRONG line.
func discard(p *program) {
	p.tb.Helper()
	for {
		select {
		case line := <-p.lines:
			require.NotContains(p.tb, line, "WRONG")
		default:
			return
		}
	}
}

func TestWaiterGetsTheLockOfAKilledHolderWithinItsTTL(t *testing.T) {
	t.Parallel()
	onLayers(t, testKilledHolder, functional)
}

func TestSoakWaiterGetsTheLockOfAKilledHolderWithinItsTTL(t *testing.T) {
	soak.Only(t)
	onLayers(t, testKilledHolder, realTime)
}

func testKilledHolder(t *testing.T, l layer) {
	masters := l.start(t, 5)
	opts := patient()
	opts.RetryMax = 20 * time.Millisecond
	client := connected(t, masters, opts)
	const ttl = time.Second
	for range 3 {
		p := run(t, "holder", order{Addrs: addrs(masters), Name: "job", TTL: ttl, Owner: "victim"})
		p.next("held")
		held := time.Now() // slightly later than the actual grant
		if l.timed {       // this check must finish before the TTL expires
			_, err := client.TryAcquire(context.Background(), "job", ttl)
			require.ErrorIs(l.timing, err, redlock.ErrHeld)
			require.Equal(t, "victim", quorumError(t, err).Holder())
		}
		p.kill()

		lock, err := client.Acquire(context.Background(), "job", time.Minute, redlock.WaitAtMost(bound))
		took := time.Since(held)
		require.NoError(t, err)
		require.LessOrEqual(l.timing, took, l.limit(ttl+opts.RetryMax))
		require.NoError(t, lock.Release(context.Background()))
	}
}

// A holder is stopped with SIGSTOP until another client has its lock. After SIGCONT, its first
// check of the lock must report the loss.
func TestStoppedHolderLearnsOfItsLossAtOnce(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 5, process.Config{})
	client := connected(t, masters, patient())
	const ttl = 500 * time.Millisecond
	for range 3 {
		p := run(t, "holder", order{Addrs: addrs(masters), Name: "job", TTL: ttl})
		p.next("held")
		p.signal(syscall.SIGSTOP)
		lock, err := client.Acquire(context.Background(), "job", time.Minute)
		require.NoError(t, err)
		before := holders(masters, lock) // nodes where the old key had not yet expired lack the new key
		require.GreaterOrEqual(t, before, 3)

		p.signal(syscall.SIGCONT)
		p.next("lost after")
		p.next("over")
		p.kill()
		require.GreaterOrEqual(t, holders(masters, lock), before, "the next holder keeps its keys")
		require.NoError(t, lock.Extend(context.Background(), time.Minute))
		require.NoError(t, lock.Release(context.Background()))
	}
}
