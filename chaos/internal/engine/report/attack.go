package report

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// attacks summarizes the episodes of each kind of fault. The parameter asked is the time at which
// clients stopped requesting locks.
func attacks(episodes []history.Episode, grants []grant, asked time.Duration) []Attack {
	times := make([]time.Duration, len(grants))
	for i := range grants {
		times[i] = grants[i].at
	}
	slices.Sort(times)
	byFault := map[string][]history.Episode{}
	for _, e := range episodes {
		byFault[e.Fault] = append(byFault[e.Fault], e)
	}
	var all []Attack
	for _, fault := range slices.Sorted(maps.Keys(byFault)) {
		all = append(all, attack(fault, byFault[fault], times, asked))
	}
	return all
}

// rateWindow is how long before and after a fault the grant rate is measured. A shorter window
// would contain too few grants, and a longer window would include other faults.
const rateWindow = 500 * time.Millisecond

func attack(fault string, episodes []history.Episode, times []time.Duration, asked time.Duration) Attack {
	a := Attack{Fault: fault, Where: where(episodes), Struck: len(episodes), Size: sizeOf(episodes)}
	slices.SortFunc(episodes, func(x, y history.Episode) int { return cmp.Compare(x.From, y.From) })
	var recovery []time.Duration
	var during, before, after []history.Span
	for i := range episodes {
		e := &episodes[i]
		if e.Seen {
			a.Seen++
		}
		if next, _ := slices.BinarySearch(times, e.To); next < len(times) {
			recovery = append(recovery, times[next]-e.To)
		}
		during = append(during, e.Span)
		before = append(before, history.Span{From: max(0, e.From-rateWindow), To: e.From})
		after = append(after, history.Span{From: e.To, To: min(e.To+rateWindow, asked)})
	}
	slices.Sort(recovery)
	a.Recovered = len(recovery)
	a.RecoveryP50, a.RecoveryMax = quantile(recovery, 0.5), quantile(recovery, 1)
	var acted time.Duration
	a.Grants, acted = within(times, during)
	a.ActedMS = millis(acted)
	a.Before, a.After = perSecond(within(times, before)), perSecond(within(times, after))
	return a
}

// within returns how many of the times are in the spans, and how long the union of the spans is.
func within(times []time.Duration, spans []history.Span) (count int, long time.Duration) {
	slices.SortFunc(spans, func(x, y history.Span) int { return cmp.Compare(x.From, y.From) })
	covered := time.Duration(-1)
	for _, s := range spans {
		if from := max(s.From, covered); s.To > from {
			first, _ := slices.BinarySearch(times, from)
			next, _ := slices.BinarySearch(times, s.To)
			count += next - first
			long += s.To - from
			covered = s.To
		}
	}
	return count, long
}

func perSecond(count int, in time.Duration) float64 {
	if in <= 0 {
		return 0
	}
	return float64(count) / in.Seconds()
}

// where describes the targets of the episodes, such as "nodes 1-5" or "clients 2 and 3".
func where(episodes []history.Episode) string {
	var nodes, clients []int
	for i := range episodes {
		switch e := &episodes[i]; {
		case e.Node > 0:
			nodes = append(nodes, e.Node)
		case e.Client > 0:
			clients = append(clients, e.Client)
		}
	}
	var parts []string
	for _, of := range []struct {
		noun string
		all  []int
	}{{"client", clients}, {"node", nodes}} {
		slices.Sort(of.all)
		if len(of.all) > 0 {
			parts = append(parts, humanize.Numbered(of.noun, slices.Compact(of.all)))
		}
	}
	return humanize.Listed(parts)
}
