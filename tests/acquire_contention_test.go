package tests

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/race"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// Clients that start at the same instant can split the nodes. They must not all give up: one client
// gets the lock, and the errors of the others name that client.
func TestExactlyOneOfSimultaneousContendersGetsTheLock(t *testing.T) {
	rounds := sampling.Size(1000, 250) / sampling.Stride()
	for _, contenders := range []int{2, 3, 5, 10} {
		for _, down := range []int{0, 1} {
			t.Run(fmt.Sprintf("%d contenders, %d of 5 nodes", contenders, 5-down), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					nodes := redlocktest.Nodes(5)
					clients := make([]*redlock.Client, contenders)
					for i := range clients {
						clients[i] = farClient(t, nodes, i)
					}
					for _, n := range nodes[5-down:] {
						n.Down()
					}
					for round := range rounds {
						contend(t, clients, fmt.Sprint("round-", round))
					}
				})
			})
		}
	}
}

func contend(t *testing.T, clients []*redlock.Client, name string) {
	locks, errs := make([]*redlock.Lock, len(clients)), make([]error, len(clients))
	var all sync.WaitGroup
	for i, c := range clients {
		all.Go(func() { locks[i], errs[i] = c.TryAcquire(ctx, name, 10*time.Second) })
	}
	all.Wait()
	winner := -1
	for i, l := range locks {
		if l != nil {
			require.Equal(t, -1, winner, "%s: two hold it", name)
			winner = i
		}
	}
	require.NotEqual(t, -1, winner, "%s: nobody holds it: %v", name, errs)
	for i, err := range errs {
		if i == winner {
			continue
		}
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.Equal(t, fmt.Sprint("server-", winner), quorumError(t, err).Holder(), "%v", err)
	}
}

// A server executes commands one at a time, and each command takes time.
type server struct {
	*redlocktest.Node
	command, connection time.Duration // time to execute a command and to accept a connection

	mu   sync.Mutex
	free time.Time // when the server becomes idle; guarded by mu
}

// after adds work of duration d to the backlog, and returns the time until that work is done.
func (s *server) after(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.free.Before(now) {
		s.free = now
	}
	s.free = s.free.Add(d)
	return s.free.Sub(now)
}

// A wire simulates a client's connection to a server, with network latency. Requests that arrive
// while a pipeline is in flight are sent as the next pipeline. After a pipeline times out, the wire
// must reconnect.
type wire struct {
	node.Node // provides the methods other than Send
	server    *server
	oneWay    time.Duration // mean one-way latency; each trip varies by up to 50%
	random    *rand.Rand    // guarded by mu

	mu      sync.Mutex
	queue   []*node.Request // guarded by mu
	busy    bool            // sending a pipeline or connecting; guarded by mu
	severed bool            // the last pipeline timed out; guarded by mu
}

func (w *wire) Send(r *node.Request) {
	time.AfterFunc(r.Timeout, func() {
		if r.Begin() { // the request has not been sent yet
			r.Answer(node.Answer{Vote: node.VoteNotSent, Err: node.ErrTimeout})
		}
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, r)
	if !w.busy {
		w.busy = true
		w.nextLocked()
	}
}

func (w *wire) next() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nextLocked()
}

func (w *wire) nextLocked() {
	if w.severed && len(w.queue) > 0 {
		w.severed = false
		time.AfterFunc(2*w.oneWay+w.server.after(w.server.connection), w.next)
		return
	}
	var batch []*node.Request
	for _, r := range w.queue {
		if r.Begin() {
			batch = append(batch, r)
		}
	}
	w.queue = nil
	w.busy = len(batch) > 0
	if !w.busy {
		return
	}
	var over atomic.Bool
	limit := time.AfterFunc(batch[len(batch)-1].Timeout, func() {
		if over.Swap(true) {
			return
		}
		for _, r := range batch {
			r.Answer(node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout})
		}
		w.mu.Lock()
		w.severed = true
		w.mu.Unlock()
		w.next()
	})
	there, back := w.tripLocked(), w.tripLocked()
	carryOut := func() {
		answers := make([]node.Answer, len(batch))
		for i, r := range batch {
			answers[i] = w.carryOut(r)
		}
		time.AfterFunc(back, func() {
			if over.Swap(true) {
				return
			}
			limit.Stop()
			for i, r := range batch {
				if answers[i].Vote == 0 {
					r.Park()
				} else {
					r.Answer(answers[i])
				}
			}
			w.next()
		})
	}
	time.AfterFunc(there, func() {
		time.AfterFunc(w.server.after(time.Duration(len(batch))*w.server.command), carryOut)
	})
}

// carryOut executes r on the server and returns the answer. If the server queues the request,
// carryOut returns the zero Answer and delivers the real answer later.
func (w *wire) carryOut(r *node.Request) (answer node.Answer) {
	var mu sync.Mutex
	returned := false
	w.server.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
		mu.Lock()
		defer mu.Unlock()
		if !returned {
			answer = a
			return
		}
		time.AfterFunc(2*w.oneWay, func() { r.Answer(a) })
	}))
	mu.Lock()
	defer mu.Unlock()
	returned = true
	return answer
}

func (w *wire) tripLocked() time.Duration {
	return w.oneWay/2 + time.Duration(w.random.Int64N(int64(w.oneWay)))
}

// Many independent clients acquire and release one lock in a loop. They must keep a minimum
// throughput without any option that is tuned for their number.
func TestManyContendingClientsKeepMakingProgress(t *testing.T) {
	sampling.SkipIfQuick(t)
	const (
		contenders = 128
		length     = 5 * time.Second
	)
	for name, c := range map[string]struct {
		oneWay, command, connection time.Duration
		locks                       int     // minimum number of acquisitions
		commands                    float64 // maximum number of commands per acquisition and node
		polling                     bool
	}{
		"far away": {5 * ms, time.Microsecond, 0, 180, 5, false},
		// Concurrent attempts split the nodes, and each failed attempt takes two round trips.
		"far away, polling": {5 * ms, time.Microsecond, 0, 90, 80, true},
		// A node needs longer than NodeTimeout to execute 128 simultaneous commands.
		"overloaded nodes":          {200 * time.Microsecond, 400 * time.Microsecond, 500 * time.Microsecond, 2000, 3, false},
		"overloaded nodes, polling": {200 * time.Microsecond, 400 * time.Microsecond, 500 * time.Microsecond, 400, 30, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				nodes := redlocktest.Nodes(5)
				servers := make([]*server, len(nodes))
				for i, n := range nodes {
					servers[i] = &server{Node: n, command: c.command, connection: c.connection}
				}
				limited, cancel := context.WithTimeout(ctx, length)
				defer cancel()
				var locks, holders atomic.Int32
				var all sync.WaitGroup
				for i := range contenders {
					wires := make([]node.Node, len(servers))
					for j, s := range servers {
						wires[j] = &wire{Node: s.Conn(), server: s, oneWay: c.oneWay, random: rand.New(rand.NewPCG(uint64(i), uint64(j)))}
					}
					client, err := redlock.NewFrom(wires, &redlock.Options{Polling: c.polling})
					require.NoError(t, err)
					t.Cleanup(func() { client.Close() })
					all.Go(func() {
						for {
							lock, err := client.Acquire(limited, "wanted", time.Minute)
							if err != nil {
								assert.ErrorIs(t, err, context.DeadlineExceeded)
								return
							}
							locks.Add(1)
							assert.EqualValues(t, 1, holders.Add(1), "holders")
							holders.Add(-1)
							_ = lock.Release(ctx) // background cleanup retries failed deletes
						}
					})
				}
				all.Wait()
				sent := 0
				for _, n := range nodes {
					for op := range node.OpCount {
						sent += n.Count(op)
					}
				}
				commands := float64(sent) / float64(len(nodes)*max(1, int(locks.Load())))
				t.Logf("%d locks, %.2f commands for each on a node", locks.Load(), commands)
				assert.GreaterOrEqual(t, int(locks.Load()), c.locks)
				assert.LessOrEqual(t, commands, c.commands)
				time.Sleep(2 * time.Minute) // lets background cleanup finish
			})
		})
	}
}

// All hosts of a large fleet start a job at the same instant. One host runs it, and all other hosts
// must get ErrHeld instead of ErrNoQuorum.
func TestOneOfManySimultaneousJobsRunsAndTheOthersGetErrHeld(t *testing.T) {
	for name, oneWay := range map[string]time.Duration{"near": 200 * time.Microsecond, "far away": 10 * ms} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				servers := make([]*server, 5)
				for i, n := range redlocktest.Nodes(5) {
					servers[i] = &server{Node: n, command: 10 * time.Microsecond}
				}
				var ran, held atomic.Int32
				var all sync.WaitGroup
				const callers = 500 / race.Stride
				for i := range callers {
					wires := make([]node.Node, len(servers))
					for j, s := range servers {
						wires[j] = &wire{Node: s.Conn(), server: s, oneWay: oneWay, random: rand.New(rand.NewPCG(uint64(i), uint64(j)))}
					}
					client, err := redlock.NewFrom(wires, nil)
					require.NoError(t, err)
					t.Cleanup(func() { client.Close() })
					all.Go(func() {
						err := client.TryDo(ctx, "wanted", 30*time.Second, func(context.Context, *redlock.Lock) error {
							ran.Add(1)
							time.Sleep(20 * time.Second)
							return nil
						})
						if err != nil && assert.ErrorIs(t, err, redlock.ErrHeld) {
							held.Add(1)
						}
					})
				}
				all.Wait()
				assert.EqualValues(t, 1, ran.Load())
				assert.EqualValues(t, callers-1, held.Load())
				time.Sleep(2 * time.Minute)
			})
		})
	}
}
