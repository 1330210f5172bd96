package scenario

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/load"
	"github.com/quorumlock/redlock/bench/internal/relay"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// RTT returns the scenario in which every node is a network round trip away.
func RTT(clients []contender.Contender) Scenario {
	return Scenario{
		Name:  "rtt",
		Title: "Latency by round-trip time, five healthy nodes",
		About: "A relay in a separate process adds the round-trip time (RTT), so a pair takes at least two RTTs. " +
			"Each goroutine sleeps for a random time of up to two RTTs before each pair. " +
			"Relay lag is the longest unintended delay in the relay; it grows when the machine has no spare CPU. " + aboutCalls,
		Run: onProcesses(func(ctx context.Context, e *Env, f *fleet.Fleet) error {
			for _, ms := range fullOrQuick(e, []int{2, 10, 30, 40}, []int{10, 30}) {
				if err := e.measureRTT(ctx, f, clients, time.Duration(ms)*time.Millisecond); err != nil {
					return err
				}
			}
			e.Add(e.table.totals(failedCalls)...)
			ratios := e.table.latencyRatios(againstOthers(clients, "p50")...)
			e.section("rtt-ratios", "Latency by round-trip time, as ratios",
				"Median pair latency divided by that of another client in the same round. Lower is better.")
			e.Add(ratios...)
			return nil
		}),
	}
}

func (e *Env) measureRTT(ctx context.Context, f *fleet.Fleet, kinds []contender.Contender, rtt time.Duration) error {
	network, err := relay.Start(f.Addrs(), rtt)
	if err != nil {
		return err
	}
	cleanups := cleanup{network.Close}
	defer cleanups.run()
	clients, err := openAll(ctx, kinds, network.Addrs, &cleanups)
	if err != nil {
		return err
	}
	for _, goroutines := range fullOrQuick(e, []int{2, 16, 128}, []int{16}) {
		params := []report.Param{report.P("RTT", rtt), report.P("goroutines", goroutines)}
		err := inRounds(e, fmt.Sprintf("RTT %v, goroutines: %d, ", rtt, goroutines), kinds, func(c contender.Contender, at trial) error {
			warmUp := 2 * rtt
			if at.round == 0 {
				warmUp = 100*time.Millisecond + 8*rtt // connection pools have to grow
			}
			r, err := load.Run(ctx, load.Load{
				Goroutines: goroutines, Steps: 2, Names: at.names(fmt.Sprintf("r%v-%d-", rtt, goroutines)),
				WarmUp: warmUp, For: 400*time.Millisecond + 15*rtt, Jitter: 2 * rtt,
				Work: acquireRelease(clients[at.index]),
			})
			if err != nil {
				return err
			}
			lag, err := network.MaxLag()
			if err != nil {
				return err
			}
			e.sayFailures(r)
			e.table.addCalls(c.Name, params, r)
			e.table.add(c.Name, params, "relay lag", report.Time, micros(lag), nil)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// latencyRatios returns the table's ratios with their targets. It omits rounds in which no
// pair succeeded, because they have no latency.
func (t *table) latencyRatios(comparisons ...Comparison) []report.Sample {
	var ratios []report.Sample
	for _, s := range t.ratios(comparisons...) {
		s.Rounds = slices.DeleteFunc(s.Rounds, func(v float64) bool { return v == 0 })
		if len(s.Rounds) == 0 {
			continue
		}
		if rtt := s.Param("RTT"); s.Param("goroutines") == "16" && (rtt == "10ms" || rtt == "30ms") {
			s.Want = report.Target(report.AtMost, 1.05)
		}
		ratios = append(ratios, s)
	}
	return ratios
}
