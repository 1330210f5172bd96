package contention

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/internal/wait"
)

const (
	serviceTTL  = 10 * time.Second
	requestWait = 2 * time.Second
	requestHold = 10 * time.Millisecond
	workerHold  = 300 * time.Millisecond
	workerPause = 100 * time.Millisecond
)

// A Service is an open-loop workload in this process: requests arrive whether or not earlier
// requests have finished, and give up at a deadline. Workers compete with them for the lock.
type Service struct {
	Rates     []int         // requests per second of each replica
	Workers   int           // workers have no deadline, and pause between long holds
	FirstHold time.Duration // if positive, another client holds the lock this long at the start
}

// A ServiceResult holds the turns of one run of a [Service].
type ServiceResult struct {
	Began    time.Time
	Requests [][]Turn // by replica
	Workers  []Turn
	Overlaps int // number of holds that began before the previous hold's release

	// LongestIdle is the longest time from a release to the next grant or to the end of the run.
	LongestIdle time.Duration
}

// Clients returns the number of clients that Run needs: one for each replica, one for each worker,
// and one for the first hold.
func (s Service) Clients() int { return len(s.Rates) + s.Workers + 1 }

// Run starts requests for the given length of time, and waits until they have finished. It fails
// only if ctx is done or the first hold cannot begin.
func (s Service) Run(ctx context.Context, clients []contender.Waiter, lock string, length time.Duration) (ServiceResult, error) {
	var background sync.WaitGroup
	var first Turn
	if s.FirstHold > 0 {
		l, err := clients[len(clients)-1].Acquire(ctx, lock, serviceTTL)
		if err != nil {
			return ServiceResult{}, err
		}
		first.Ended = time.Now().UnixNano()
		background.Go(func() { first.hold(ctx, l, s.FirstHold) })
	}

	r := ServiceResult{Began: time.Now(), Requests: make([][]Turn, len(s.Rates))}
	working, stopWorkers := context.WithCancel(ctx)
	workers := make([][]Turn, s.Workers)
	for i := range workers {
		background.Go(func() { workers[i] = runWorker(working, clients[len(s.Rates)+i], lock) })
	}

	var replicas sync.WaitGroup
	for i, rate := range s.Rates {
		replicas.Go(func() { r.Requests[i] = runReplica(ctx, clients[i], lock, arrivals(uint64(i), rate, r.Began, length)) })
	}
	replicas.Wait()
	stopWorkers() // only now, so that the last requests also compete with the workers
	background.Wait()

	r.Workers = slices.Concat(workers...)
	end := time.Now()
	last := Turn{Ended: end.UnixNano(), Released: end.UnixNano()} // ends the final idle period
	all := slices.Concat([]Turn{first, last}, r.Workers, slices.Concat(r.Requests...))
	for _, handoff := range Measure(all, r.Began, end.Add(time.Nanosecond)).Handoffs {
		r.LongestIdle = max(r.LongestIdle, handoff)
		if handoff < 0 {
			r.Overlaps++
		}
	}
	return r, ctx.Err()
}

// arrivals returns the times of a Poisson process with the given rate per second. The times are
// absolute, so that a late timer does not lower the rate.
func arrivals(seed uint64, rate int, began time.Time, length time.Duration) []time.Time {
	random := rand.New(rand.NewPCG(1, seed))
	gap := func() time.Duration { return time.Duration(random.ExpFloat64() * float64(time.Second) / float64(rate)) }

	var times []time.Time
	for offset := gap(); offset < length; offset += gap() {
		times = append(times, began.Add(offset))
	}
	return times
}

// runReplica starts a request at each of the times, and returns when all requests have finished.
func runReplica(ctx context.Context, c contender.Waiter, lock string, times []time.Time) []Turn {
	turns := make([]Turn, len(times))
	var requests sync.WaitGroup
	for i, at := range times {
		if early := time.Until(at); early > 0 && wait.For(ctx, early) != nil {
			break
		}
		requests.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, requestWait)
			defer cancel()
			turns[i] = takeTurn(ctx, c, lock, serviceTTL, requestHold)
		})
	}
	requests.Wait()
	return turns
}

// runWorker alternates between a turn and a pause until ctx is done.
func runWorker(ctx context.Context, c contender.Waiter, lock string) []Turn {
	var turns []Turn
	for {
		turns = append(turns, takeTurn(ctx, c, lock, serviceTTL, workerHold))
		if wait.For(ctx, workerPause) != nil {
			return turns
		}
	}
}
