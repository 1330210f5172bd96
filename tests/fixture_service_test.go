package tests

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/wait"
)

// A service is the HTTP handler of docs/usage.md. Its requests arrive at random, do not wait for
// each other, and give up after a time limit.
type service struct {
	perSecond float64
	hold      time.Duration
	limit     time.Duration
	limitedBy limitKind
}

// A limitKind says how the time limit of a request reaches the client.
type limitKind string

const (
	byWaitLimit    limitKind = "WaitAtMost"
	byDeadline     limitKind = "deadline"     // of the context, which also ends the work
	byCancellation limitKind = "cancellation" // of the context, as when an HTTP client disconnects
	byAcquire      limitKind = "Acquire"      // like byDeadline, but Release gets another context
	bySet          limitKind = "DoAll"        // like byWaitLimit, for a set whose first name only the service uses
)

// handler returns a service with short holds and the manual's limit.
func handler(perSecond float64) service {
	return service{perSecond: perSecond, hold: 10 * time.Millisecond, limit: 2 * time.Second, limitedBy: byWaitLimit}
}

// serviceCounts count the requests of a service, and those that have finished their work.
type serviceCounts struct{ requests, served atomic.Int64 }

func (c *serviceCounts) share() float64 { return float64(c.served.Load()) / float64(c.requests.Load()) }

// A lockLoad runs services and workers on one lock, and checks that their holds do not overlap.
type lockLoad struct {
	t       *testing.T
	end     time.Time // no call starts after this time
	seed    uint64    // of the latest service
	holders atomic.Int32
	running sync.WaitGroup
}

func newLockLoad(t *testing.T, length time.Duration) *lockLoad {
	return &lockLoad{t: t, end: time.Now().Add(length)}
}

func (l *lockLoad) hold(ctx context.Context, client *redlock.Client, d time.Duration, call ...redlock.CallOption) error {
	work := func(ctx context.Context, _ *redlock.Lock) error { return l.work(ctx, d) }
	return client.Do(ctx, lockName, 10*time.Second, work, call...)
}

func (l *lockLoad) work(ctx context.Context, d time.Duration) error {
	assert.EqualValues(l.t, 1, l.holders.Add(1), "holders at once")
	defer l.holders.Add(-1)
	return wait.For(ctx, d)
}

// startService starts the requests of s on client.
func (l *lockLoad) startService(client *redlock.Client, s service) *serviceCounts {
	l.seed++
	random := rand.New(rand.NewPCG(l.seed, 0))
	counts := &serviceCounts{}

	l.running.Go(func() {
		for time.Now().Before(l.end) {
			counts.requests.Add(1)
			l.running.Go(func() {
				if l.request(client, s) == nil {
					counts.served.Add(1)
				}
			})
			time.Sleep(time.Duration(random.ExpFloat64() / s.perSecond * float64(time.Second)))
		}
	})
	return counts
}

func (l *lockLoad) request(client *redlock.Client, s service) error {
	switch s.limitedBy {
	case byDeadline:
		ctx, cancel := context.WithTimeout(l.t.Context(), s.limit)
		defer cancel()
		return l.hold(ctx, client, s.hold)
	case byCancellation:
		ctx, cancel := context.WithCancel(l.t.Context())
		defer cancel()
		defer time.AfterFunc(s.limit, cancel).Stop()
		return l.hold(ctx, client, s.hold)
	case byAcquire:
		ctx, cancel := context.WithTimeout(l.t.Context(), s.limit)
		defer cancel()
		lock, err := client.Acquire(ctx, lockName, 10*time.Second)
		if err != nil {
			return err
		}
		defer func() { assert.NoError(l.t, lock.Release(l.t.Context())) }()
		return l.work(ctx, s.hold)
	case bySet:
		work := func(ctx context.Context, _ *redlock.LockSet) error { return l.work(ctx, s.hold) }
		return client.DoAll(l.t.Context(), []string{"account", lockName}, 10*time.Second, work, redlock.WaitAtMost(s.limit))
	default:
		return l.hold(l.t.Context(), client, s.hold, redlock.WaitAtMost(s.limit))
	}
}

// startWorkers starts three workers, each with its own client, that hold the lock for 300 ms and
// pause for 100 ms. The result counts their turns.
func (l *lockLoad) startWorkers(newClient func(*testing.T, *redlock.Options) *redlock.Client) *atomic.Int64 {
	turns := &atomic.Int64{}
	for range 3 {
		l.startWorker(newClient(l.t, nil), worker{hold: 300 * time.Millisecond, pause: 100 * time.Millisecond}, turns)
	}
	return turns
}

// A worker asks for the lock in a loop, without a time limit.
type worker struct{ hold, pause time.Duration }

// startWorker starts w on client, and sleeps until it has had time to join the queue. Each hold adds
// one to holds.
func (l *lockLoad) startWorker(client *redlock.Client, w worker, holds *atomic.Int64) {
	l.running.Go(func() {
		for time.Now().Before(l.end) {
			assert.NoError(l.t, l.hold(l.t.Context(), client, w.hold))
			holds.Add(1)
			time.Sleep(w.pause)
		}
	})
	time.Sleep(10 * oneWay)
}

// servedAfter returns how many requests are served between the end of warmUp and the last arrival.
// It waits for the remaining requests, but does not count them, because even a starved service
// drains its backlog.
func (l *lockLoad) servedAfter(warmUp time.Duration, counts *serviceCounts) float64 {
	time.Sleep(warmUp)
	before := counts.served.Load()
	time.Sleep(time.Until(l.end))
	served := counts.served.Load() - before

	l.running.Wait()
	return float64(served)
}
