package quiet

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
	"github.com/quorumlock/redlock/chaos/internal/stall"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/proxy"
)

// Times of a soak.
const (
	// idleMargin is how much longer a silence is than the idle timeouts of servers and proxies.
	idleMargin = 1200 * time.Millisecond
	// idleJitter is how much a silence varies.
	idleJitter = 400 * time.Millisecond
	// restartLead is how long before the next job nodes that were away are started again.
	restartLead = 500 * time.Millisecond
	// maxJobTime limits the work of a job, which lasts until the other servers know that it is
	// running: if it ended earlier, another server might rightly run it again.
	maxJobTime = 10 * time.Second
	// roundTrip is the round trip time of the groups that are far away.
	roundTrip = 26 * time.Millisecond

	jobTTL  = 30 * time.Second
	longTTL = time.Hour
)

// maxGroups limits the groups that run side by side, with three servers and three clients each.
const maxGroups = 12

// Settings of a soak.
type Settings struct {
	Jobs int    // how many, at least 1
	Seed uint64 // for all randomness except that of real time

	// NodeTimeout of the clients. The default of 50 ms would measure the machine on which all
	// servers and clients run.
	NodeTimeout time.Duration

	// Progress is called now and then with the number of jobs that are done.
	Progress func(jobs int)
}

// idle returns the idle timeout of servers and proxies, in whole seconds, instead of the 4 to 6 minutes
// of a NAT or a load balancer. A call that waits for a node that hangs takes less than that.
func (s *Settings) idle() time.Duration {
	return (3*s.NodeTimeout + time.Second - 1).Truncate(time.Second)
}

// A soak is the state of a soak under way.
type soak struct {
	settings Settings
	started  time.Time
	jobsDone atomic.Int64 // jobs

	mu      sync.Mutex
	history History // guarded by mu
}

// Run runs a soak. It needs redis-server in PATH, with TLS. The error says why it could
// not run to its end.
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
		g, err := newGroup(ctx, i, i%2 == 1, delay, s.idle(), a, &redlock.Options{
			NodeTimeout: s.NodeTimeout, TCPKeepAlive: 3 * s.idle(), // a connection is trusted for half of the idle timeout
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

// record changes the history.
func (k *soak) record(change func(h *History)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change(&k.history)
}

// runGroup runs the group's jobs, with silences between them.
func (k *soak) runGroup(ctx context.Context, g *group, jobs int, dice *rand.Rand) error {
	var long *redlock.Lock // held by the first server, over silences
	for job := range jobs {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		restore, err := k.idlePeriod(g, job, dice)
		if err != nil {
			return err
		}
		switch job % 4 { // the first command after the silence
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

// acquireLongLock acquires a long lock while all nodes are up. It returns nil if a node has not got the key:
// a lock on a bare quorum may be lost when one node is down later.
func (k *soak) acquireLongLock(ctx context.Context, g *group, job int) *redlock.Lock {
	name := fmt.Sprint("long ", job)
	l, err := g.clients[0].TryAcquire(ctx, name, longTTL)
	if err != nil {
		return nil
	}
	time.Sleep(2 * roundTrip) // the last SET
	for _, n := range g.nodes {
		if value, ok, err := n.server.Get(name); err != nil || !ok || value[:len(l.Token())] != l.Token() {
			_ = l.Release(ctx) // the next job tries again
			return nil
		}
	}
	return l
}

// callLongLock records a call for the long lock, if there is one, and returns the lock.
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
	refused := make(chan struct{}, groupServers) // servers that do not run it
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
				c.Outcome = Held // that one of them ran is checked for each job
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

// idlePeriod waits for a silence in which something may happen to the nodes. It returns a function to
// be called after the job, or nil if all nodes are up.
func (k *soak) idlePeriod(g *group, job int, dice *rand.Rand) (after func() error, err error) {
	long := k.settings.idle() + idleMargin + time.Duration(dice.Int64N(int64(idleJitter)))
	started := time.Now()
	one := dice.IntN(groupNodes)
	switch dice.IntN(10) {
	case 0, 1: // a restart
		if err := k.restartNode(g, one, func() error { return nil }); err != nil {
			return nil, err
		}
		k.record(func(h *History) { h.Restarts++ })
	case 2: // an outage of all, over most of the silence
		servers := &g.nodes
		var down sync.WaitGroup
		failed := make([]error, groupNodes)
		for i := range *servers {
			down.Go(func() {
				failed[i] = k.restartNode(g, i, func() error {
					if job > 0 && i == 0 { // one client tries meanwhile, and gets an error
						_, _ = g.clients[dice.IntN(groupServers)].TryAcquire(context.Background(), "during", jobTTL) // it fails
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
	case 3: // one is down during the job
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
	case 4: // one hangs during the job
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

// restartNode kills a node, does something, and starts it again with its keys.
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

// beginOutage records the beginning of an outage and returns its number, for back.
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
