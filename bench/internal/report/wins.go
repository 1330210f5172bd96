package report

import (
	"slices"
	"strings"
)

// scores lists the quantities on which clients are ranked, for each section. Higher is better for
// rates and percentages, and lower is better for everything else.
var scores = map[string][]string{
	"price":                {"sent for a lock", "carried out"},
	"wire":                 {"bytes received"},
	"throughput":           {"pairs/s"},
	"rtt":                  {"p50"},
	"busy":                 {"p50"},
	"busy-rtt":             {"p50"},
	"overload":             {"pairs/s", "peak MiB"},
	"pause":                {"handshakes", "failed"},
	"faults":               {"p99"},
	"outage":               {"first error", "longest later error", "lock after the return"},
	"timeouts":             {"first error", "longest later error", "lock after the return"},
	"contention":           {"locks/s", "longest wait"},
	"contention-processes": {"locks/s", "longest wait"},
	"contention-zones":     {"locks/s", "longest wait"},
	"contention-far":       {"locks/s", "longest wait"},
	"service":              {"served"},
	"hygiene":              {"orphans for 100 locks"},
}

const aboutWins = "Each row is a case in which the median of another library's best configuration is better than redlock's. " +
	"Where the ranges overlap, the difference may be noise. " +
	"A client marked \"one node\" tolerates no node failure. It is compared with redlock on one node where the scenario measured that."

// OneNode follows the library's name in the name of a client that uses a single server.
const OneNode = ", one node"

// wins returns the cases in which another library beats our client.
func (r *Run) wins() sheet {
	t := sheet{head: []string{"scenario", "case", "quantity", Ours, "peer", "peer's result"}}
	for i := range r.Sections {
		s := &r.Sections[i]
		for j := range s.Samples {
			ours := &s.Samples[j]
			if !isOurs(ours.Subject) || !slices.Contains(scores[s.Name], ours.Quantity) {
				continue
			}
			for _, peer := range s.winners(ours) {
				t.rows = append(t.rows, []string{
					s.Title, strings.Join(s.caseOf(ours), ", "), s.label(ours.Quantity),
					ours.cell(true) + strings.TrimPrefix(ours.Subject, Ours), peer.Subject, peer.cell(true),
				})
			}
		}
	}
	return t
}

// winners returns the best sample of each library that beats our client's sample in the same case.
func (s *Section) winners(ours *Sample) []*Sample {
	var best []*Sample
	for i := range s.Samples {
		m := &s.Samples[i]
		isRival := isPeer(m.Subject) && s.counterpart(m.Subject) == ours.Subject
		if !isRival || m.Quantity != ours.Quantity || !slices.Equal(m.Case, ours.Case) || !m.beats(ours) {
			continue
		}
		switch j := slices.IndexFunc(best, func(b *Sample) bool { return library(b.Subject) == library(m.Subject) }); {
		case j < 0:
			best = append(best, m)
		case m.beats(best[j]):
			best[j] = m
		}
	}
	return best
}

// counterpart returns the configuration of our client with which the section compares a peer.
func (s *Section) counterpart(peer string) string {
	if strings.Contains(peer, OneNode) && slices.Contains(s.subjects(), Ours+OneNode) {
		return Ours + OneNode
	}
	return Ours
}

func isOurs(client string) bool { return client == Ours || client == Ours+OneNode }

func isPeer(client string) bool { return client != Baseline && library(client) != Ours }

// beats reports whether s is better than other at the precision that the report shows.
func (s *Sample) beats(other *Sample) bool {
	switch {
	case s.value() == other.value():
		return false
	case s.Unit == Rate, s.Unit == Percent:
		return s.Median() > other.Median()
	case s.Unit == Time && s.Median() == 0: // no call succeeded
		return false
	}
	return s.Median() < other.Median()
}
