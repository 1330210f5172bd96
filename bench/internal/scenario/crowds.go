package scenario

import (
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/crowd"
	"github.com/quorumlock/redlock/bench/internal/fleet"
)

// waiters are so many clients, and the goroutines of each, that wait for one lock.
type waiters struct{ clients, goroutines int }

func (w waiters) number() int { return w.clients * w.goroutines }

// String says who waits. A client that stands alone has a number only.
func (w waiters) String() string {
	switch {
	case w.goroutines == 1:
		return fmt.Sprint(w.clients)
	case w.clients == 1:
		return fmt.Sprint(w.goroutines, " in one client")
	default:
		return fmt.Sprintf("%d in %d clients", w.number(), w.clients)
	}
}

// formula returns the predicted commands per lock and node, averaged over n nodes.
func (w waiters) formula(n int) float64 {
	bill, locks := WaitedBill(n, w.goroutines)
	return float64(bill.Total()) / float64(locks*n)
}

// most returns the limit on commands per lock for any node but the queue node. It allows
// for first attempts and for polls.
func (w waiters) most() float64 {
	if w.goroutines == 1 {
		return 2.1
	}
	return 1.2
}

// queued returns the additional commands per lock on the queue node.
func (w waiters) queued() float64 {
	_, locks := WaitedBill(1, w.goroutines)
	return 1 / float64(locks)
}

// start runs them, each client in a process of its own or all in one.
func (w waiters) start(c *contender.Contender, addrs []string, apart bool) (*crowd.Crowd, error) {
	if apart {
		return crowd.Start(c, addrs, crowd.Size{Processes: w.clients, Clients: 1, Goroutines: w.goroutines})
	}
	return crowd.Start(c, addrs, crowd.Size{Processes: 1, Clients: w.clients, Goroutines: w.goroutines})
}

// A contest is what happened while a crowd waited for a lock.
type contest struct {
	took    time.Duration
	figures crowd.Figures
	counts  []count       // one a node, after that time
	trip    time.Duration // a round trip, after a pause as long as the hold
}

// price returns how many commands a lock has cost a node, and how many came beside them. If
// nobody got the lock it is as if one had.
func (c *contest) price() (commands, listening float64) {
	var all count
	for _, n := range c.counts {
		all.commands += n.commands
		all.listening += n.listening
		all.grants += n.grants
	}
	grants := float64(max(all.grants, 1))
	return float64(all.commands) / grants, float64(all.listening) / grants
}

// compete lets a crowd contend for a lock. Beginnings are left out. Times are taken first, and
// commands counted afterwards, since a server that tells of each is slower.
func compete(ctx context.Context, nodes []fleet.Node, all *crowd.Crowd, lock string, hold time.Duration, last phases) (*contest, error) {
	if err := all.Begin(lock, hold); err != nil {
		return nil, err
	}
	if err := pause(ctx, last.begin); err != nil {
		return nil, err
	}
	from := time.Now()
	if err := pause(ctx, last.measure); err != nil {
		return nil, err
	}
	to := time.Now()
	counts, err := countSent(ctx, nodes, last.count)
	if err != nil {
		return nil, err
	}
	turns, err := all.End()
	if err != nil {
		return nil, err
	}
	for i := range counts {
		counts[i].grants = crowd.Measure(turns, counts[i].from, counts[i].to).Grants
	}
	return &contest{took: to.Sub(from), figures: crowd.Measure(turns, from, to), counts: counts}, nil
}

// phases are how long the parts of a contest last.
type phases struct{ begin, measure, count time.Duration }

// A count is what clients sent to a node within a time, and how many locks they got.
type count struct {
	from, to  time.Time
	commands  int
	listening int // SUBSCRIBE, PING and the like, which are no part of commands
	grants    int
}

func (c *count) add(command string, times int) {
	if command == "ping" || strings.HasSuffix(command, "subscribe") {
		c.listening += times
	} else {
		c.commands += times
	}
}

// countSent counts what clients send to each node, for so long or until that is enough for
// a mean. What scripts do with the keys is not counted.
func countSent(ctx context.Context, nodes []fleet.Node, d time.Duration) ([]count, error) {
	counts := make([]count, len(nodes))
	all, ctx := errgroup.WithContext(ctx)
	for i, n := range nodes {
		all.Go(func() (err error) {
			counts[i], err = countOn(ctx, n, d)
			return err
		})
	}
	return counts, all.Wait()
}

func countOn(ctx context.Context, n fleet.Node, d time.Duration) (count, error) {
	record, err := n.Record()
	if err != nil {
		return count{}, err
	}
	defer record.Close()
	const enough, longest = 200, 10 * time.Second
	for from := time.Now(); ; {
		if err := pause(ctx, d); err != nil {
			return count{}, err
		}
		c := count{from: from, to: time.Now()}
		sent, err := record.Commands(c.to)
		for name, times := range sent {
			c.add(name, times)
		}
		if err != nil || c.commands >= enough || c.to.Sub(from) > longest {
			return c, err
		}
	}
}
