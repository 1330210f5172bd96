package timeline

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/words"
)

// title returns plan, seed, class and verdict.
func (p *painter) title() string {
	h := p.run.History
	parts := []string{"Plan " + cmp.Or(h.Plan, "(unnamed)"), fmt.Sprintf("seed %d", h.Seed)}
	if h.Class != "" {
		parts = append(parts, h.Class.Label())
	}
	if p.run.Verdict != "" {
		parts = append(parts, "result: "+check.Verdict(p.run.Verdict).Label())
	}
	return strings.Join(parts, " · ")
}

// heading draws the title, the summary, and a line about the part of the run that is shown.
func (p *painter) heading(clients, nodes int) {
	p.y = margin
	write := func(id, text string, size float64, bold bool, c string, below float64) {
		colour := ink
		if c == "quiet" {
			colour = quiet
		}
		for _, l := range wrapped(text, pictureWidth-2*margin, size, bold) {
			l = fitting(l, pictureWidth-2*margin, size, bold)
			p.y += size
			p.lanes.text(id, margin, p.y, l, size, bold, colour)
			p.y += below
		}
	}
	write("title", p.title(), titleSize, true, "ink", 7)
	write("seen", p.seen(), sayingSize, false, "ink", 6)
	write("shown", p.shown(clients, nodes), textSize, false, "quiet", 4)
	p.y += 4
}

// seen summarizes the run's result.
func (p *painter) seen() string {
	run, t := &p.run, p.t
	m := run.First(report.Overlap, t.name)
	if m == nil {
		return p.calm()
	}
	s := fmt.Sprintf("Lock %s was held concurrently by %s for %s, starting at %s",
		words.Quoted(m.Name), holders(m.Clients), words.Length(m.To-m.From), words.About(m.From, t.end))
	if f, place := t.cause(m); f != nil {
		s += fmt.Sprintf(". Preceding fault: %s %s at %s", f.fault, place, words.About(f.From, t.end))
	}
	return s + "."
}

// calm returns the summary of a run in which the lock had no overlap.
func (p *painter) calm() string {
	run, t := &p.run, p.t
	grants, faults := 0, 0
	for _, all := range []map[int]*track{t.clients, t.nodes} {
		for _, l := range all {
			faults += len(l.episodes)
		}
	}
	for i := range p.v.Beliefs {
		if p.v.Beliefs[i].Grant {
			grants++
		}
	}
	s := fmt.Sprintf("%s to %s, with %s", words.Plural(grants, "grant"), words.Plural(len(t.clients), "client"), words.Plural(faults, "fault"))
	switch other := run.First("", ""); {
	case run.Count(report.Overlap) > 0:
		return s + ". Another lock had an overlap, but " + words.Quoted(t.name) + " had none."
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
			parts = append(parts, words.Plural(n, noun))
		}
	}
	if len(parts) == 0 {
		return "nothing else"
	}
	return words.Listed(parts)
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
	return words.Listed(names)
}

// cause returns the last fault that started before m, and its target.
func (t *tracks) cause(m *report.Mark) (f *episode, place string) {
	f = t.lastEpisode(m.From)
	for _, n := range sorted(t.nodes) {
		for i := range n.episodes {
			if &n.episodes[i] == f {
				return f, fmt.Sprintf("on node %d", n.number)
			}
		}
	}
	for _, c := range sorted(t.clients) {
		for i := range c.episodes {
			if &c.episodes[i] == f {
				return f, "on " + history.Owner(c.number)
			}
		}
	}
	return nil, ""
}

// shown describes the part of the run that is drawn.
func (p *painter) shown(clients, nodes int) string {
	h := p.run.History
	of := func(drawn, all int, noun string) string {
		if drawn < all {
			return fmt.Sprintf("%d of %s", drawn, words.Plural(all, noun))
		}
		return words.Plural(all, noun)
	}
	s := fmt.Sprintf("Shown: %s", p.lock())
	if p.names > 1 {
		s += fmt.Sprintf(" (one of %d locks)", p.names)
	}
	if p.cut.why == "" {
		s += ", the whole run of " + words.Length(p.t.end)
	} else {
		s += fmt.Sprintf(", %s to %s of %s (%s)", words.Instant(p.cut.From), words.Instant(p.cut.To), words.About(p.t.end, p.t.end), p.cut.why)
	}
	if n := p.run.Count(report.Overlap); n > 0 {
		s += fmt.Sprintf("; %s in the whole run", words.Plural(n, "overlap"))
	}
	s += fmt.Sprintf(". %s, %s, %s", of(clients, len(p.t.clients), "client"), of(nodes, len(p.t.nodes), "node"),
		cmp.Or(h.Backend, "unknown")+" backend")
	if p.run.Commit != "" {
		s += ", commit " + p.run.Commit
	}
	return s + "."
}

// overview draws the whole run as a strip, and marks the part that is shown.
func (p *painter) overview() {
	if p.cut.why == "" {
		return
	}
	whole := axis{history.Span{From: 0, To: max(p.t.end, 1)}, p.axis.left, p.axis.right}
	const height = 14
	p.lanes.begin("overview", "the whole run, with faults in grey and overlaps in red; the box marks the part shown below")
	p.lanes.text("section", margin, p.y+height-3, "WHOLE RUN", smallSize, true, ink)
	p.lanes.box("overview", whole.left, p.y, whole.right-whole.left, height, stripe, laneEdge, "")
	for _, all := range []map[int]*track{p.t.nodes, p.t.clients} {
		p.overviewFaults(all, whole, p.y+height)
	}
	for i := range p.run.Marks {
		if m := &p.run.Marks[i]; m.Kind == report.Overlap {
			x := whole.x(m.From)
			p.lanes.box("overview-overlap", x-1, p.y, max(2, whole.x(m.To)-x), height, red, none, "")
		}
	}
	left := whole.x(p.cut.From)
	w := max(4, whole.x(p.cut.To)-left)
	p.lanes.box("window", left-1, p.y-2, w+2, height+4, none, ink, "shown below")
	p.lanes.end()
	// Two lines connect the marked part to the full-width view below.
	p.back.line("zoom", laneEdge, 1, point{left, p.y + height + 2}, point{p.axis.left, p.y + height + 16})
	p.back.line("zoom", laneEdge, 1, point{left + w, p.y + height + 2}, point{p.axis.right, p.y + height + 16})
	p.y += height + 18
}

// overviewFaults draws the faults on the strip, skipping those that cover the same pixels.
func (p *painter) overviewFaults(all map[int]*track, whole axis, bottom float64) {
	painted := map[int]bool{}
	for _, l := range sorted(all) {
		for i := range l.episodes {
			from, to := whole.x(l.episodes[i].From), whole.x(l.episodes[i].To)
			if key := int(from)<<16 + int(to); !painted[key] {
				painted[key] = true
				p.lanes.box("overview-fault", from, bottom-5, max(1.5, to-from), 5, faulty, none, "")
			}
		}
	}
	if len(painted) > 0 {
		p.used["overview-fault"] = true
	}
}
