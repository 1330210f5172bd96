package scenario

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
)

// A topology is an arrangement of clients and nodes, reported as one section.
type topology struct {
	name, title, about string
	processes          bool          // each client runs in its own process
	rtt                time.Duration // added to every round trip
	holds              []time.Duration
	lead               float64 // target for our rate divided by redsync's with 16 clients; 0 for none

	waiters  []waiters // cases for our client alone
	compared []waiters // cases for a comparison with other libraries
	quick    []waiters // cases for a quick run
}

var (
	allHolds  = []time.Duration{0, 2 * time.Millisecond, 20 * time.Millisecond}
	shortHold = []time.Duration{2 * time.Millisecond}
)

const aboutDistance = "The cost model does not predict the repeated rounds of an early attempt, so its limit applies to the commands without them. " +
	"A ratio to the best redsync uses the configuration with the best median for that quantity."

var topologies = []topology{
	{
		name: "contention", title: "Contention for one lock, five nodes",
		about: "Each waiter acquires the lock, holds it, releases it and immediately waits again. A plain number of waiters means one client per waiter. " +
			"Utilization is the acquisition rate times the hold time. Handoff is the time from the start of a release until the next waiter has the lock. " +
			"RTT is the time for a SET on a quorum over raw sockets, measured right after each client. A cycle is one hold and one handoff for every waiter. " +
			"Commands are counted with MONITOR after the timed period, and exclude SUBSCRIBE and PING. The longest wait includes waits that had not finished. " +
			"redlock runs with a 1 s node timeout, because a timeout would change the command count. " +
			"Configurations of redsync that retry every 10 to 20 ms overload the nodes at 128 waiters, so they run with up to 16. " +
			"A peer's round is omitted if the peer fails to start three times.",
		holds:    allHolds,
		waiters:  []waiters{{2, 1}, {16, 1}, {128, 1}, {1, 16}, {1, 128}, {8, 16}},
		compared: []waiters{{2, 1}, {16, 1}, {128, 1}, {1, 16}, {1, 128}},
		quick:    []waiters{{16, 1}, {1, 16}},
	},
	{
		name: "contention-processes", title: "Contention for one lock, one process per client",
		about:     "The same measurement with each client in its own process. The processes share the machine's CPUs.",
		processes: true, holds: allHolds,
		waiters:  []waiters{{2, 1}, {16, 1}, {128, 1}, {8, 16}},
		compared: []waiters{{2, 1}, {16, 1}},
		quick:    []waiters{{2, 1}},
	},
	{
		name: "contention-zones", title: "Contention for one lock, 2 ms round trip",
		about: "The same measurement through proxies that add 2 ms to every round trip, which is typical between availability zones. " + aboutDistance,
		rtt:   2 * time.Millisecond, holds: shortHold, lead: 1,
		waiters:  []waiters{{2, 1}, {16, 1}, {128, 1}, {1, 16}},
		compared: []waiters{{2, 1}, {16, 1}, {128, 1}},
		quick:    []waiters{{2, 1}},
	},
	{
		name: "contention-far", title: "Contention for one lock, 10 ms round trip",
		about: "The same measurement through proxies that add 10 ms to every round trip. " + aboutDistance,
		rtt:   10 * time.Millisecond, holds: shortHold, lead: 1.15,
		waiters:  []waiters{{2, 1}, {16, 1}, {128, 1}, {1, 16}},
		compared: []waiters{{2, 1}, {16, 1}, {128, 1}},
		quick:    []waiters{{2, 1}},
	},
}

// Contention returns the scenario in which many callers wait for one lock. With peers, it
// measures fewer cases, all with a 2 ms hold, to limit the running time.
func Contention(ours contender.Contender, peers ...contender.Contender) Scenario {
	return Scenario{
		Name: topologies[0].name, Title: topologies[0].title, About: topologies[0].about,
		Run: func(ctx context.Context, e *Env) error {
			clients := slices.Concat([]contender.Contender{ours}, e.Before, peers)
			for i, t := range topologies {
				switch {
				case e.Quick:
					t.waiters, t.holds = t.quick, shortHold
				case len(peers) > 0:
					t.waiters, t.holds = t.compared, shortHold
				}
				if i > 0 {
					e.section(t.name, t.title, t.about)
				}
				if err := e.measureContention(ctx, &t, clients); err != nil {
					return err
				}
			}
			return nil
		},
	}
}
