package traffic

import (
	"context"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/clientprocess"
)

// A Round is one part of a soak test. Each round is checked independently.
type Round struct {
	Number  int // round number, from 1
	History *history.History
	Own     history.Use   // resource usage of this process, including in-process clients
	Clients []history.Use // resource usage of each client process, if Setup.Apart is set
}

// Soak runs a series of plans on the same nodes and with the same clients, which stay connected and
// keep their state. next returns the plan and seed of each round, numbered from 1; a nil plan ends
// the soak. judge is called after each round, and an error from judge ends the soak.
//
// Between rounds, all locks are released, all keys have expired and no call is pending. Each round
// can therefore be checked as an independent run, and only one round's events are in memory. Every
// plan must have the same number of nodes, clients and names as s.Plan, and the same clock rates
// and members.
//
// The first two rounds create all long-lived goroutines and set the baseline. A later round reports
// a leak if its final goroutine count exceeds the baseline by more than a tolerance.
func Soak(ctx context.Context, s cluster.Setup, c cluster.Cluster, next func(number int) (*plan.Plan, uint64), judge func(Round) error) error {
	began := s.Log.Now() // read before newRun, which already starts the first round's workers
	ctx, r, err := newRun(ctx, s, c)
	defer r.failed(errOver)
	const warm = 2
	usual := 0
	for number := 1; err == nil; number++ {
		p, seed := next(number)
		if p == nil {
			break
		}
		p.KeyPrefix = s.Plan.KeyPrefix // on a user's servers, never touch keys outside the prefix
		if number > 1 {
			began = s.Log.Now()
			r.round(p, seed)
			err = r.beginAll()
		}
		if err == nil {
			err = r.attackAndHeal(ctx)
		}
		r.stop(ctx, func(incarnation) {})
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
			// Tolerate two extra connections per client, to the nodes on which it has queued for a
			// lock. Each connection needs five goroutines in the proxy.
			left = max(0, extraGoroutines(usual+2*5*s.Plan.Clients))
		}
		s.Log.Add(history.Event{Kind: history.End, Count: left})
		round.History = &history.History{Header: r.header(), Events: s.Log.Cut(began)}
		r.Attempts.Store(0)
		err = judge(round)
	}
	r.stop(ctx, incarnation.Leave)
	r.stalls.Stop()
	if closing := c.Close(); err == nil {
		err = closing
	}
	return err
}

// clientUse returns the resource usage of each client process at the end of the round.
func (r *run) clientUse() (all []history.Use) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.clients {
		if p, ok := c.(*clientprocess.Process); ok {
			all = append(all, p.Use())
		}
	}
	return all
}
