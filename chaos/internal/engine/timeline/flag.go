package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// A flag is a labelled event in a lane: a fault, a finding or a crash.
type flag struct {
	history.Span
	label   string
	title   string
	class   string
	instant bool
	row     int
	labelAt float64 // x coordinate of the label; -1 if the label does not fit
	anchor  anchor  // alignment of the label
	inside  bool    // the label is in the bar
}

// Sizes of flags.
const (
	flagHeight = 15.0
	flagRows   = 4 // maximum number of flag rows in a lane
)

// flagsOf returns the flags of a client or node that are in the window.
func (p *painter) flagsOf(l *track, client bool) []flag {
	var all []flag
	add := func(f flag) {
		if f.Meets(p.cut.Span) {
			all = append(all, f)
		}
	}
	for i := range l.episodes {
		s := &l.episodes[i]
		f := flag{Span: s.Span, label: s.fault, class: "fault", instant: s.isMoment()}
		if len(s.with) > 0 {
			slices.Sort(s.with)
			if len(s.with) < len(p.t.clients) {
				f.label += " (" + numbered(s.with) + ")"
			} else {
				f.label += " (all clients)"
			}
		}
		f.title = f.label + ", " + humanize.Instant(s.From)
		if !s.isMoment() {
			f.title += " to " + humanize.Instant(s.To)
		}
		for _, seen := range slices.Compact(slices.Sorted(slices.Values(s.looks))) {
			f.title += "; verified: " + seen
		}
		add(f)
	}
	if !client {
		return all
	}
	for _, at := range l.crashes {
		add(flag{Span: history.Span{From: at, To: at}, label: "crash", class: "crash", instant: true,
			title: history.Owner(l.number) + " crashes at " + humanize.Instant(at)})
	}
	drawn := map[string]int{} // by class: the position of the last symbol, in steps of its width
	for i := range p.run.Marks {
		m := &p.run.Marks[i]
		if m.Kind != report.StaleWrite && m.Kind != report.LostUpdate || m.Name != p.t.name || len(m.Clients) == 0 || m.Clients[0] != l.number {
			continue
		}
		class := map[report.MarkKind]string{report.StaleWrite: "stale-write", report.LostUpdate: "lost-update"}[m.Kind]
		label, at := string(m.Kind), int(p.axis.x(m.From))/11
		if p.cut.unlabelled {
			if drawn[class] == at {
				continue
			}
			label, drawn[class] = "", at
		}
		add(flag{Span: history.Span{From: m.From, To: m.From}, label: label, class: class, instant: true,
			title: string(m.Kind) + " at " + humanize.Instant(m.From) + ": " + m.Text})
	}
	return all
}

// place assigns the flags to rows so that no bars or labels collide, and returns the number of
// rows. Flags that do not fit into flagRows rows lose their labels.
func (p *painter) place(flags []flag) int {
	slices.SortStableFunc(flags, func(a, b flag) int { return cmp.Compare(a.From, b.From) })
	var ends []float64
	for i := range flags {
		f := &flags[i]
		left, right := p.axis.x(f.From), p.axis.x(f.To)
		need := textWidth(f.label, smallSize, false)
		f.instant = f.instant || right-left < 4 // too short for a bar
		f.inside = !f.instant && right-left >= need+8
		end := right + 4
		f.labelAt, f.anchor = left+4, anchorStart
		if !f.inside {
			f.labelAt = max(right, left+3) + 6
			if f.labelAt+need > p.axis.right { // no room on the right
				f.labelAt, f.anchor = left-9, anchorEnd
				left = f.labelAt - need
			} else {
				end = f.labelAt + need + 6
			}
		}
		f.row = slices.IndexFunc(ends, func(e float64) bool { return e <= left-2 })
		switch {
		case f.row >= 0:
			ends[f.row] = end
		case len(ends) < flagRows:
			f.row = len(ends)
			ends = append(ends, end)
		default:
			f.row, f.labelAt = len(ends)-1, -1
			ends[f.row] = max(ends[f.row], right+4)
		}
	}
	return len(ends)
}

// paintFlags draws placed flags from y downwards. An instant event gets a vertical line down to
// bottom, to show which bars it crosses.
func (p *painter) paintFlags(flags []flag, y, bottom float64) {
	for i := range flags {
		f := &flags[i]
		p.used[f.class] = true
		top := y + float64(f.row)*flagHeight
		left, right := p.axis.x(f.From), p.axis.x(f.To)
		words := ink
		switch {
		case f.instant:
			p.used[f.class+"-moment"] = true
			p.lanes.line("moment", faulty, 1, point{left, top + 7}, point{left, bottom})
			p.glyph(p.lanes, f.class, left, top+7, f.title)
		default:
			p.used[f.class+"-bar"] = true
			fill, edge := faulty, white
			if f.class == "note" {
				fill, edge = white, faulty
			}
			p.lanes.box(f.class, left, top+1, right-left, flagHeight-2, fill, edge, f.title)
			if f.inside {
				words = inkOn(fill)
			}
		}
		if f.labelAt >= 0 {
			p.lanes.anchored(f.anchor, "label", f.labelAt, top+11, f.label, smallSize, false, words)
		}
	}
}

// glyph draws the symbol of an instant event.
func (p *painter) glyph(c *canvas, class string, x, y float64, title string) {
	const r = 5.5
	diamond := []point{{x, y - r}, {x + r, y}, {x, y + r}, {x - r, y}}
	switch class {
	case "crash":
		c.line("crash", ink, 2.5, point{x - r + 1, y - r + 1}, point{x + r - 1, y + r - 1})
		c.line("crash", ink, 2.5, point{x - r + 1, y + r - 1}, point{x + r - 1, y - r + 1})
	case "stale-write": // a warning sign
		c.polygon(class, hex(0xF0E442), title, point{x, y - r}, point{x + r, y + r - 1}, point{x - r, y + r - 1})
	case "lost-update":
		c.polygon(class, white, title, point{x - r, y - r + 1}, point{x + r, y - r + 1}, point{x, y + r})
	case "extended":
		c.titled(title, func() { c.out.Circle(x, y, 3, style(class, white, ink, 1)...) })
	case "not-extended":
		c.box(class, x-4, y-4, 8, 8, hex(0xF0E442), ink, title)
	case "note":
		c.polygon(class, white, title, diamond...)
	default:
		c.polygon(class, faulty, title, diamond...)
	}
}

// numbered formats client numbers, such as "client 1" or "clients 2, 3 and 7".
func numbered(clients []int) string {
	if len(clients) == 1 {
		return fmt.Sprintf("client %d", clients[0])
	}
	return "clients " + humanize.Numbers(clients)
}

// notes paints findings that belong to no lane.
func (p *painter) notes() {
	var flags []flag
	for i := range p.run.Marks {
		if m := &p.run.Marks[i]; m.Kind == report.Note {
			f := flag{Span: m.Span(), label: humanize.Shortened(humanize.Clean(m.Text), 80), title: m.Text,
				class: "note", instant: m.To <= m.From}
			if f.Meets(p.cut.Span) && len(flags) < crowded {
				flags = append(flags, f)
			}
		}
	}
	if len(flags) == 0 {
		return
	}
	p.section("FINDINGS", "")
	p.y -= 16
	p.lanes.begin("findings", "other findings of the checker")
	rows := p.place(flags)
	bottom := p.y + float64(rows)*flagHeight
	p.paintFlags(flags, p.y, bottom)
	p.lanes.end()
	p.y = bottom + 4
}

// clip returns the x coordinates of the visible part of s.
func (p *painter) clip(s history.Span) (left, right float64) { return p.axis.x(s.From), p.axis.x(s.To) }

// visible reports whether s is shown, at least in part.
func (p *painter) visible(s history.Span) bool { return s.Meets(p.cut.Span) }

// maxBars is the number of bars of one kind above which a lane shows only a sample.
const maxBars = 4 * crowded

// within returns the visible bars, or a sample of about maxBars.
func (p *painter) within(bars []bar) []bar { return p.sample(bars, maxBars) }

// sample returns the visible bars. If there are more than limit, it leaves out those that end
// within a few pixels of the last bar that it kept.
func (p *painter) sample(bars []bar, limit int) []bar {
	some := slices.DeleteFunc(slices.Clone(bars), func(b bar) bool { return !p.visible(b.Span) })
	if len(some) <= limit {
		return some
	}
	step, next := p.cut.Length()/time.Duration(limit), time.Duration(0)
	return slices.DeleteFunc(some, func(b bar) bool {
		if b.To < next {
			return true
		}
		next = b.To + step
		return false
	})
}

// isIn reports whether an instant is shown.
func (p *painter) isIn(at time.Duration) bool { return p.cut.From <= at && at <= p.cut.To }
