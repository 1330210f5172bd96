package cli

import (
	"fmt"
	"maps"
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// evidence returns one sentence with the settings and the result of phase 1a, for a run that has passed.
// The sentence must make sense to a reader who has not seen the run.
func evidence(h *history.Header, s *plancheck.Stats) string {
	setup := fmt.Sprintf("on %s (%s), with %s", humanize.Plural(h.Nodes, "node"), report.Servers(h), describeSettings(h))
	exclusion := fmt.Sprintf("none of %s overlapped despite %s", humanize.Plural(s.Grants, "grant"), survivedFaults(h, s))
	validity := "no validity outlasted its keys, with a smallest margin of " + humanize.Length(s.Margin.Smallest)
	return fmt.Sprintf("%s, %s, and %s (seed %d)", setup, exclusion, validity, h.Seed)
}

// describeSettings returns a text such as "a TTL of 30 s and a node timeout of 50 ms". It names the guards that are on.
func describeSettings(h *history.Header) string {
	settings := []string{"a TTL of " + report.TTLs(h), "a node timeout of " + humanize.Length(h.Timeout)}
	if h.RestartGuard > 0 {
		settings = append(settings, "a restart guard of "+humanize.Length(h.RestartGuard))
	}
	if h.LossGuard > 0 {
		settings = append(settings, "a loss guard of "+humanize.Length(h.LossGuard))
	}
	return humanize.Listed(settings)
}

// maxNamedFaults is the number of kinds of faults that the sentence names.
const maxNamedFaults = 3

// survivedFaults returns a text such as "19 faults (kill) and clocks that ran 1% fast". It counts only
// verified faults.
func survivedFaults(h *history.Header, s *plancheck.Stats) string {
	counts := maps.Clone(s.Faults)
	delete(counts, plan.ClockRate)
	total := 0
	for _, count := range counts {
		total += count.Seen
	}

	var parts []string
	switch kinds := slices.Sorted(maps.Keys(counts)); {
	case len(kinds) > maxNamedFaults:
		parts = append(parts, fmt.Sprintf("%s of %d kinds", humanize.Plural(total, "fault"), len(kinds)))
	case len(kinds) > 0:
		parts = append(parts, fmt.Sprintf("%s (%s)", humanize.Plural(total, "fault"), humanize.Listed(kinds)))
	}
	if s.Faults[plan.ClockRate].Seen > 0 { // catalog.Attack uses up the drift allowance
		parts = append(parts, "clocks that ran "+humanize.Digits(100*h.Drift)+"% fast")
	}
	return humanize.Listed(parts)
}
