package traffic

import (
	"context"

	"github.com/quorumlock/redlock/chaos/cluster"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/traffic/apart"
)

// A Round is a part of a soak that is judged by itself.
type Round struct {
	Number  int // from 1
	History *history.History
	Own     history.Use   // by this process, which has the clients unless they are Apart
	Clients []history.Use // by the clients' processes, if they are
}

// Soak carries out plans one after the other, on the same nodes and with the same clients,
// which stay connected and keep their state. next returns the plan and the seed of a round,
// from 1; a nil plan ends the soak. judge is called after each round; its error ends the soak.
//
// Between two rounds every lock was released, every key has expired, and no client asks for a
// lock. So the events of one round have nothing to do with those of another, each round can be
// judged like a run of its own, and only one round is in memory, however long the soak is. Each
// plan must have as many nodes, clients and names as s.Plan, and the same clock rates and
// members.
//
// Goroutines count as left behind by a round if there are more of them at its end, beyond noise,
// than there were after the first two rounds, in which everything is created that lasts.
func Soak(ctx context.Context, s cluster.Setup, c cluster.Cluster, next func(number int) (*plan.Plan, uint64), judge func(Round) error) error {
	began := s.Log.Now() // the clients of the first round begin while they are made
	ctx, r, err := newRun(ctx, s, c)
	defer r.failed(errOver)
	const warm = 2
	usual := 0
	for number := 1; err == nil; number++ {
		p, seed := next(number)
		if p == nil {
			break
		}
		p.KeyPrefix = s.Plan.KeyPrefix // masters of a user: no other key may be touched
		if number > 1 {
			began = s.Log.Now()
			r.round(p, seed)
			err = r.beginAll()
		}
		if err == nil {
			err = r.attackAndHeal(ctx)
		}
		r.stop(func(incarnation) {})
		if err == nil {
			err = r.calm(ctx)
		}
		if err != nil {
			break
		}
		round := Round{Number: number, Own: history.UseAtRest(), Clients: r.clientUse()}
		left := 0
		if number <= warm {
			usual = max(usual, round.Own.Goroutines)
		} else {
			// Each client may have two connections more, to nodes on which it has waited for a
			// lock. One takes the proxy five goroutines.
			left = max(0, extraGoroutines(usual+2*5*s.Plan.Clients))
		}
		s.Log.Add(history.Event{Kind: history.End, Count: left})
		round.History = &history.History{Header: r.header(), Events: s.Log.Cut(began)}
		r.Attempts.Store(0)
		err = judge(round)
	}
	r.stop(incarnation.Leave)
	r.stalls.Stop()
	if closing := c.Close(); err == nil {
		err = closing
	}
	return err
}

// clientUse returns what the clients' processes used at the end of the round.
func (r *run) clientUse() (all []history.Use) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.clients {
		if p, ok := c.(*apart.Process); ok {
			all = append(all, p.Use())
		}
	}
	return all
}
