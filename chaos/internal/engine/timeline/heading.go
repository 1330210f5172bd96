package timeline

import (
	"cmp"
	"fmt"
	"image/color"
	"strings"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// title returns the plan or scenario, the seed, the class or lock, and the verdict.
func (p *painter) title() string {
	h := p.run.History
	name := cmp.Or(h.Plan, "(unnamed)")
	parts := []string{"Plan " + name, fmt.Sprintf("seed %d", h.Seed)}
	if h.Lock != "" {
		parts[0] = "Scenario " + name + " · lock " + humanize.Quoted(h.Lock)
	} else if h.Class != "" {
		parts = append(parts, h.Class.Label())
	}
	if p.run.Verdict != "" {
		parts = append(parts, "result: "+check.Verdict(p.run.Verdict).Label())
	}
	return strings.Join(parts, " · ")
}

// line draws a line of a heading, wrapped to the picture's width.
func (p *painter) line(class, text string, size float64, bold bool, colour color.NRGBA) {
	for _, l := range wrapped(text, pictureWidth-2*margin, size, bold) {
		p.y += size
		p.lanes.text(class, margin, p.y, fitting(l, pictureWidth-2*margin, size, bold), size, bold, colour)
		p.y += 7
	}
}

// summary describes the run's result.
func (p *painter) summary() string {
	run, t := &p.run, p.t
	m := run.First(report.Overlap, t.name)
	if m == nil {
		return p.summaryWithoutOverlap()
	}
	s := fmt.Sprintf("Lock %s was held concurrently by %s for %s, starting at %s",
		humanize.Quoted(m.Name), holders(m.Clients), humanize.Length(m.To-m.From), humanize.About(m.From, t.end))
	if f, place := t.cause(m); f != nil {
		s += fmt.Sprintf(". Preceding fault: %s %s at %s", f.fault, place, humanize.About(f.From, t.end))
	}
	return s + "."
}

// summaryWithoutOverlap returns the summary of a run in which the lock had no overlap.
func (p *painter) summaryWithoutOverlap() string {
	run, t := &p.run, p.t
	grants, faults := 0, 0
	for _, all := range []map[int]*track{t.clients, t.nodes} {
		for _, l := range all {
			faults += len(l.episodes)
		}
	}
	for i := range p.v.HoldIntervals {
		if p.v.HoldIntervals[i].Grant {
			grants++
		}
	}
	s := fmt.Sprintf("%s to %s, with %s", humanize.Plural(grants, "grant"), humanize.Plural(len(t.clients), "client"), humanize.Plural(faults, "fault"))
	switch other := run.First("", ""); {
	case run.Count(report.Overlap) > 0:
		return s + ". Another lock had an overlap, but " + humanize.Quoted(t.name) + " had none."
	case other != nil:
		return fmt.Sprintf("%s. No two clients held the same lock at the same time. Also found: %s.", s, p.others())
	}
	return s + ". No two clients held the same lock at the same time."
}

// others counts the findings other than overlaps.
func (p *painter) others() string {
	var parts []string
	for _, kind := range []report.MarkKind{report.LostUpdate, report.StaleWrite, report.Note} {
		noun := string(kind)
		if kind == report.Note {
			noun = "other finding"
		}
		if n := p.run.Count(kind); n > 0 {
			parts = append(parts, humanize.Plural(n, noun))
		}
	}
	if len(parts) == 0 {
		return "nothing else"
	}
	return humanize.Listed(parts)
}

// holders names the holders of an overlap.
func holders(clients []int) string {
	switch {
	case len(clients) == 0:
		return "two clients"
	case len(clients) == 1, len(clients) == 2 && clients[0] == clients[1]:
		return "two workers of " + history.Owner(clients[0])
	}
	names := make([]string, len(clients))
	for i, c := range clients {
		names[i] = history.Owner(c)
	}
	return humanize.Listed(names)
}

// shown describes the part of the run that is drawn.
func (p *painter) shown(clients, nodes int) string {
	h := p.run.History
	of := func(drawn, all int, noun string) string {
		if drawn < all {
			return fmt.Sprintf("%d of %s", drawn, humanize.Plural(all, noun))
		}
		return humanize.Plural(all, noun)
	}
	if p.cut.why != "" {
		return fmt.Sprintf("Close-up %s: %s to %s, marked on the axis above.", p.cut.why, humanize.Instant(p.cut.From), humanize.Instant(p.cut.To))
	}
	s := "Shown: " + p.lock()
	if p.names > 1 {
		s += fmt.Sprintf(" (one of %d locks)", p.names)
	}
	s += ", the whole run of " + humanize.Length(p.t.end)
	if n := p.run.Count(report.Overlap); n > 0 {
		s += fmt.Sprintf("; %s", humanize.Plural(n, "overlap"))
		if marked := len(p.overlaps()); marked < n {
			s += fmt.Sprintf(" (%d marked)", marked)
		}
	}
	s += fmt.Sprintf(". %s, %s, %s", of(clients, len(p.t.clients), "client"), of(nodes, len(p.t.nodes), "node"),
		cmp.Or(h.Backend, "unknown")+" backend")
	if p.run.Commit != "" {
		s += ", commit " + p.run.Commit
	}
	if p.t.crowded(p.cut.Span, maxBars) {
		s += ". Dense lanes show a sample of their bars"
	}
	return s + "."
}
