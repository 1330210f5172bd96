package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/contention"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
)

const (
	shareServed   = "served"
	serviceGrants = "grants"
	workerTurns   = "worker turns"
)

// A serviceCase is one load of the service scenario.
type serviceCase struct {
	name     string
	load     contention.Service
	clients  []contender.Contender
	together bool    // the libraries run at the same time
	quiet    bool    // the first replica is a quiet client, and only its requests are reported
	target   float64 // percentage of requests that our client should serve; 0 for none
}

// Names of the cases that are compared.
const (
	lightLoad     = "20/s, workers"
	afterLongHold = "10/s, workers, 3 s hold"
	moderateLoad  = "50/s, workers"
	heavyLoad     = "500/s, workers"
	extremeLoad   = "4000/s, workers"
	belowCapacity = "80/s, 4 replicas"
	aboveCapacity = "200/s, 4 replicas"
	quietClient   = "4/s, quiet client"
)

func serviceCases(ours, peer, fastRetry contender.Contender) []serviceCase {
	all := []contender.Contender{ours, peer, fastRetry}
	defaults := []contender.Contender{ours, peer}
	withWorkers := func(rate int) contention.Service { return contention.Service{Rates: []int{rate}, Workers: 3} }
	replicas := func(rates ...int) contention.Service { return contention.Service{Rates: rates} }

	delayed := withWorkers(10)
	delayed.FirstHold = 3 * time.Second

	return []serviceCase{
		{name: lightLoad, load: withWorkers(20), clients: all, together: true, target: 95},
		{name: afterLongHold, load: delayed, clients: all, together: true, target: 90},
		{name: moderateLoad, load: withWorkers(50), clients: defaults},
		{name: heavyLoad, load: withWorkers(500), clients: defaults},
		{name: extremeLoad, load: withWorkers(4000), clients: []contender.Contender{ours}},
		{name: belowCapacity, load: replicas(20, 20, 20, 20), clients: all},
		{name: aboveCapacity, load: replicas(50, 50, 50, 50), clients: defaults},
		{name: quietClient, load: replicas(4, 50, 50, 50, 50), clients: defaults, quiet: true},
	}
}

const aboutService = "Requests arrive at random (Poisson) for 30 s, or 4 s in a quick run, at the same times for every library. " +
	"Each request has its own goroutine, waits at most 2 s for the lock and holds it for 10 ms, so the lock's capacity is 100 requests/s. " +
	"A case names the total request rate. Each replica of the service has one client, and the TTL is 10 s. " +
	"In the cases with workers, one replica competes with three clients that hold the lock for 300 ms, pause for 100 ms and ask again. " +
	"The 3 s hold is at the start, so the requests of the first second cannot be served. " +
	"The quiet client runs beside four replicas with 200 requests/s, and its rows count only its own requests. " +
	"Waits are those of the served requests. Grants to requests and worker turns are counted only while requests arrive. " +
	"Longest idle is the longest time without a holder; a value near the TTL suggests that orphaned keys blocked the lock. " +
	"At 10 and 20 requests/s, the libraries run at the same time on the same servers, with different lock names. " +
	"Because every waiting request of redsync polls the nodes, its fast retries run only in the lightest cases, and its defaults up to 500 requests/s. " +
	"redlock uses its default options. Each case is measured once, regardless of -rounds."

// Service returns the scenario in which requests with a deadline wait for a busy lock. The targets
// compare our client with peer, and fastRetry is that library with a short retry delay. All three
// must open a [contender.Waiter].
func Service(ours, peer, fastRetry contender.Contender) Scenario {
	return Scenario{
		Name: "service", Title: "A service that waits for a busy lock, three nodes", About: aboutService,
		Run: func(ctx context.Context, e *Env) error {
			f, err := fleet.Start(ctx, e.Kind, 3)
			if err != nil {
				return err
			}
			defer f.Close()

			for _, c := range serviceCases(ours, peer, fastRetry) {
				e.Say("%s", c.name)
				if err := e.measureService(ctx, f.Addrs(), c); err != nil {
					return fmt.Errorf("%s: %w", c.name, err)
				}
			}

			ratios := e.table.serviceRatios(peer.Name)
			e.section("service-ratios", "A service that waits for a busy lock, as ratios", "Each ratio divides two figures of the previous table.")
			e.Add(ratios...)
			return nil
		},
	}
}

func (e *Env) measureService(ctx context.Context, addrs []string, c serviceCase) error {
	length := fullOrQuick(e, 30*time.Second, 4*time.Second)
	results := make([]contention.ServiceResult, len(c.clients))
	errs := make([]error, len(c.clients))
	var running sync.WaitGroup
	for i, library := range c.clients {
		running.Go(func() { results[i], errs[i] = c.run(ctx, library, addrs, length) })
		if !c.together {
			running.Wait()
		}
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}

	for i, library := range c.clients {
		e.table.addService(library.Name, c, results[i], length)
	}
	return nil
}

// run uses new clients and a new lock name, so that no backlog or key affects another measurement.
func (c serviceCase) run(ctx context.Context, library contender.Contender, addrs []string, length time.Duration) (contention.ServiceResult, error) {
	var cleanups cleanup
	defer cleanups.run()
	clients, err := openAll(ctx, slices.Repeat([]contender.Contender{library}, c.load.Clients()), addrs, &cleanups)
	if err != nil {
		return contention.ServiceResult{}, err
	}

	waiters := make([]contender.Waiter, len(clients))
	for i, client := range clients {
		waiters[i] = client.(contender.Waiter)
	}
	return c.load.Run(ctx, waiters, c.name+", "+library.Name, length)
}

func serviceParams(name string) []report.Param { return []report.Param{report.P("what", name)} }

func (t *table) addService(subject string, c serviceCase, r contention.ServiceResult, length time.Duration) {
	add := func(quantity string, unit report.Unit, v float64, want *report.Want) {
		t.add(subject, serviceParams(c.name), quantity, unit, v, want)
	}
	grants := func(turns []contention.Turn) float64 {
		return float64(contention.Measure(turns, r.Began, r.Began.Add(length)).Grants)
	}

	requests := slices.Concat(r.Requests...)
	if c.quiet {
		requests = r.Requests[0]
	}
	var waits []time.Duration
	for _, turn := range requests {
		if turn.Released != 0 {
			waits = append(waits, time.Duration(turn.Ended-turn.Asked))
		}
	}
	slices.Sort(waits)

	var target *report.Want
	if c.target > 0 {
		target = targetFor(subject, report.AtLeast, c.target)
	}
	add("requests", report.Number, float64(len(requests)), nil)
	add(shareServed, report.Percent, 100*float64(len(waits))/float64(len(requests)), target)
	add(serviceGrants, report.Number, grants(requests), nil)
	if len(waits) > 0 {
		add("wait p50", report.Time, micros(waits[len(waits)/2]), nil)
		add("wait p99", report.Time, micros(waits[len(waits)*99/100]), nil)
	}
	if c.load.Workers > 0 {
		add(workerTurns, report.Number, grants(r.Workers), nil)
	}
	add("longest idle", report.Time, micros(r.LongestIdle), nil)
	add("overlaps", report.Number, float64(r.Overlaps), report.Equals(0))
}

// serviceRatios returns the ratios for which our client has a target.
func (t *table) serviceRatios(peer string) []report.Sample {
	served := map[string]float64{
		lightLoad: 0.9, afterLongHold: 0.9, moderateLoad: 0.9, quietClient: 0.9,
		belowCapacity: 1, aboveCapacity: 1,
	}
	ratios := t.ratios(Comparison{Of: report.Ours, To: peer, Quantity: shareServed, Relation: report.AtLeast, Targets: served})

	grants := func(name string) *report.Sample { return t.find(report.Ours, serviceParams(name), serviceGrants) }
	for _, name := range []string{heavyLoad, extremeLoad} {
		r := ratio(grants(name), grants(moderateLoad))
		r.Quantity = "grants / grants at 50/s"
		r.Want = report.Target(report.AtLeast, 0.8)
		ratios = append(ratios, r)
	}
	return slices.DeleteFunc(ratios, func(r report.Sample) bool { return r.Want == nil })
}
