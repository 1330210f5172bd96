package idlejobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/stall"
)

const (
	// idleMargin is how much longer an idle period lasts than the idle timeout.
	idleMargin = 1200 * time.Millisecond
	// idleJitter is the maximum random time that is added to an idle period.
	idleJitter = 400 * time.Millisecond
	// restartLead is how long before the next job the nodes restart after a full outage.
	restartLead = 500 * time.Millisecond
	// maxJobTime limits how long a job waits for the other servers to be refused. A job must hold
	// its lock until then, because otherwise another server could legitimately run it again.
	maxJobTime = 10 * time.Second
	// roundTrip is the round-trip time in the groups that have network latency.
	roundTrip = 26 * time.Millisecond

	jobTTL  = 30 * time.Second
	longTTL = time.Hour
)

// maxGroups limits the number of concurrent groups. Each has three nodes and three clients.
const maxGroups = 12

// Settings configure [Run].
type Settings struct {
	Jobs int    // total number of jobs, at least 1
	Seed uint64 // seeds all random choices; timing still varies between runs

	// NodeTimeout is the clients' NodeTimeout. It should exceed the default of 50 ms, because all
	// nodes and clients compete for one machine's CPUs.
	NodeTimeout time.Duration

	// Progress, if not nil, is called after each job with the number of finished jobs.
	Progress func(jobs int)
}

// idle returns the idle timeout of the nodes and proxies, in whole seconds. It stands in for the 4
// to 6 minutes of a NAT or load balancer, and is longer than a call that waits for a paused node.
func (s *Settings) idle() time.Duration {
	return (3*s.NodeTimeout + time.Second - 1).Truncate(time.Second)
}

// A soak is the state of one call to Run.
type soak struct {
	settings Settings
	started  time.Time
	jobsDone atomic.Int64

	mu      sync.Mutex
	history History // guarded by mu
}

// Run runs the jobs and returns their history. It needs a redis-server with TLS support in PATH. It
// returns an error if the run could not finish.
func Run(ctx context.Context, s Settings) (h *History, err error) {
	folder, err := os.MkdirTemp("", "redlock-quiet-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	a, err := process.NewAuthority(folder)
	if err != nil {
		return nil, err
	}
	k := &soak{settings: s, started: time.Now(), history: History{Servers: groupServers, Nodes: groupNodes}}
	count := min(maxGroups, max(4, s.Jobs/8))
	groups := make([]*group, 0, count)
	defer func() {
		for _, g := range groups {
			for _, n := range g.nodes {
				connections := n.proxy.Connections()
				k.history.Closed += connections.ClosedByServer
				k.history.Forgotten += n.proxy.Counts()[proxy.Forget]
				k.history.Dials += connections.Accepted
			}
			err = errors.Join(err, g.close())
		}
	}()
	for i := range count {
		delay := time.Duration(0)
		if i/2%2 == 1 {
			delay = roundTrip / 2
		}
		// With this TCPKeepAlive, clients check a connection with PING after half the idle timeout.
		g, err := newGroup(ctx, i, i%2 == 1, delay, s.idle(), a, &redlock.Options{
			NodeTimeout: s.NodeTimeout, TCPKeepAlive: 3 * s.idle(),
			RetryFor: 8 * s.NodeTimeout, // the ratio of the defaults
		})
		if err != nil {
			return nil, err
		}
		groups = append(groups, g)
	}
	stalls := stall.Start()
	defer stalls.Stop()
	var all sync.WaitGroup
	failed := make([]error, count)
	for i, g := range groups {
		jobs := s.Jobs / count
		if i < s.Jobs%count {
			jobs++
		}
		all.Go(func() { failed[i] = k.runGroup(ctx, g, jobs, rand.New(rand.NewPCG(s.Seed, uint64(i)))) }) //nolint:gosec // not a secret
	}
	all.Wait()
	k.history.Stall = stalls.Take()
	return &k.history, errors.Join(failed...)
}

func (k *soak) now() time.Duration { return time.Since(k.started) }

// record calls change with the history locked.
func (k *soak) record(change func(h *History)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change(&k.history)
}

// runGroup runs the group's jobs, each after an idle period.
func (k *soak) runGroup(ctx context.Context, g *group, jobs int, dice *rand.Rand) error {
	var long *redlock.Lock // held by the first client across idle periods
	for job := range jobs {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		restore, err := k.idlePeriod(g, job, dice)
		if err != nil {
			return err
		}
		switch job % 4 { // some idle periods end with an extend or a release
		case 1:
			long = k.callLongLock(g, job, "extend", long, func() error { return long.Extend(ctx, longTTL) })
		case 3:
			if k.callLongLock(g, job, "release", long, func() error { return long.Release(ctx) }) != nil {
				long = nil
			}
		}
		k.job(ctx, g, fmt.Sprint("job ", job), dice)
		if restore != nil {
			if err := restore(); err != nil {
				return err
			}
		} else if long == nil {
			long = k.acquireLongLock(ctx, g, job)
		}
		if n := k.jobsDone.Add(1); k.settings.Progress != nil {
			k.settings.Progress(int(n))
		}
	}
	return nil
}

// acquireLongLock acquires a long-lived lock. It returns nil unless every node has the key, because
// a lock on a bare quorum could be lost when one node goes down later.
func (k *soak) acquireLongLock(ctx context.Context, g *group, job int) *redlock.Lock {
	name := fmt.Sprint("long ", job)
	l, err := g.clients[0].TryAcquire(ctx, name, longTTL)
	if err != nil {
		return nil
	}
	time.Sleep(2 * roundTrip) // let the last SET arrive
	for _, n := range g.nodes {
		if value, ok, err := n.server.Get(name); err != nil || !ok || value[:len(l.Token())] != l.Token() {
			_ = l.Release(ctx) // runGroup tries again after the next job
			return nil
		}
	}
	return l
}

// callLongLock runs an operation on the long-lived lock, records the result and returns the lock.
// It does nothing if the lock is nil.
func (k *soak) callLongLock(g *group, job int, op string, long *redlock.Lock, do func() error) *redlock.Lock {
	if long == nil {
		return nil
	}
	c := Call{Group: g.name, Job: fmt.Sprint(op, " ", job), Op: op, Server: 1, From: k.now()}
	err := do()
	c.To, c.Outcome = k.now(), Ran
	switch {
	case errors.Is(err, redlock.ErrNoQuorum):
		c.Outcome, c.Err = NoQuorum, err.Error()
	case err != nil:
		c.Outcome, c.Err = Failed, err.Error()
	}
	k.record(func(h *History) { h.Calls = append(h.Calls, c) })
	return long
}

// job makes all servers try to run one job at the same time.
func (k *soak) job(ctx context.Context, g *group, name string, dice *rand.Rand) {
	var all sync.WaitGroup
	refused := make(chan struct{}, groupServers) // signaled by servers that do not run the job
	for i, client := range g.clients {
		late := time.Duration(dice.IntN(5)) * time.Millisecond
		all.Go(func() {
			time.Sleep(late)
			c := Call{Group: g.name, Job: name, Op: "job", Server: i + 1, From: k.now()}
			err := client.TryDo(ctx, name, jobTTL, func(context.Context, *redlock.Lock) error {
				c.Begun, c.Outcome = k.now(), Ran
				limit := time.After(maxJobTime)
				for range groupServers - 1 {
					select {
					case <-refused:
					case <-limit:
						return nil
					}
				}
				return nil
			})
			c.To = k.now()
			if err != nil {
				c.Err = err.Error()
			}
			switch {
			case c.Outcome == Ran && err != nil:
				c.Outcome = Failed
			case c.Outcome == Ran:
			case errors.Is(err, redlock.ErrHeld), errors.Is(err, redlock.ErrSplit):
				c.Outcome = Held // Check verifies that exactly one server ran the job
			case errors.Is(err, redlock.ErrNoQuorum):
				c.Outcome = NoQuorum
			default:
				c.Outcome = Failed
			}
			if c.Outcome != Ran {
				refused <- struct{}{}
			}
			k.record(func(h *History) { h.Calls = append(h.Calls, c) })
		})
	}
	all.Wait()
}

// idlePeriod waits for one idle period, and may inject a random node fault. It returns a function
// that ends the fault after the job, or nil if all nodes are up.
func (k *soak) idlePeriod(g *group, job int, dice *rand.Rand) (after func() error, err error) {
	long := k.settings.idle() + idleMargin + time.Duration(dice.Int64N(int64(idleJitter)))
	started := time.Now()
	one := dice.IntN(groupNodes)
	switch dice.IntN(10) {
	case 0, 1: // one node restarts
		if err := k.restartNode(g, one, func() error { return nil }); err != nil {
			return nil, err
		}
		k.record(func(h *History) { h.Restarts++ })
	case 2: // all nodes are down for most of the idle period
		servers := &g.nodes
		var down sync.WaitGroup
		failed := make([]error, groupNodes)
		for i := range *servers {
			down.Go(func() {
				failed[i] = k.restartNode(g, i, func() error {
					if job > 0 && i == 0 { // one client makes a failing attempt during the outage
						_, _ = g.clients[dice.IntN(groupServers)].TryAcquire(context.Background(), "during", jobTTL)
					}
					time.Sleep(time.Until(started.Add(long - restartLead)))
					return nil
				})
			})
		}
		down.Wait()
		if err := errors.Join(failed...); err != nil {
			return nil, err
		}
		k.record(func(h *History) { h.Blackouts++ })
	case 3: // one node is down during the job
		n := g.nodes[one]
		if err := n.server.Kill(); err != nil {
			return nil, err
		}
		o := k.beginOutage(g, one)
		after = func() error {
			err := n.server.Restart(true)
			k.endOutage(o)
			return err
		}
		k.record(func(h *History) { h.Short++ })
	case 4: // one node is paused during the job
		n := g.nodes[one]
		if err := n.server.Pause(); err != nil {
			return nil, err
		}
		o := k.beginOutage(g, one)
		after = func() error {
			err := n.server.Resume()
			k.endOutage(o)
			return err
		}
		k.record(func(h *History) { h.Short++ })
	}
	time.Sleep(time.Until(started.Add(long)))
	return after, nil
}

// restartNode kills a node, calls the given function, and restarts the node with its data.
func (k *soak) restartNode(g *group, i int, do func() error) error {
	if err := g.nodes[i].server.Kill(); err != nil {
		return err
	}
	o := k.beginOutage(g, i)
	err := do()
	err = errors.Join(err, g.nodes[i].server.Restart(true))
	k.endOutage(o)
	return err
}

// beginOutage records the start of an outage and returns its index, for endOutage.
func (k *soak) beginOutage(g *group, i int) (number int) {
	k.record(func(h *History) {
		number = len(h.Outages)
		h.Outages = append(h.Outages, Outage{Group: g.name, Node: i, From: k.now()})
	})
	return number
}

func (k *soak) endOutage(number int) {
	k.record(func(h *History) { h.Outages[number].To = k.now() })
}
