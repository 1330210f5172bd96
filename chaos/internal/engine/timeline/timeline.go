// Package timeline draws a chaos run as an SVG picture: when each client held the lock, which keys
// each node stored, and when faults were injected.
package timeline

import (
	"bytes"

	svgo "github.com/ajstarks/svgo/float"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"

	"cmp"
	"fmt"
	"image/color"
	"io"
	"slices"
)

// Sizes in pixels.
const (
	pictureWidth = 1280.0
	margin       = 20.0
	labelWidth   = 128.0 // the column of lane names
	axisHeight   = 44.0  // below the lanes
	titleSize    = 17.0
	summarySize  = 14.0
	textSize     = 12.0
	smallSize    = 11.0
)

// maxLanes is the maximum number of client lanes, and of node lanes.
const maxLanes = 20

// A painter draws a run from top to bottom, in three layers: background, lanes and foreground.
type painter struct {
	back, lanes, front *canvas

	run    report.Run
	v      *history.Intervals
	t      *tracks
	cut    cut
	axis   axis
	names  int                 // number of locks in the run
	colour map[int]color.NRGBA // by client
	y      float64
	used   map[string]bool // classes that need a legend entry
}

// Write draws the run as SVG: when each client held the lock, which keys each node stored, and
// the faults of both. Tooltips give the details. The picture shows one lock during the whole run,
// and below that a close-up of the first finding. Write returns only errors from w.
func Write(w io.Writer, run report.Run) error {
	run = run.Complete()
	v := run.History.Intervals()
	name, names := chooseLock(&run)
	t := newTracks(v, name)
	p := &painter{
		back: newCanvas(), lanes: newCanvas(), front: newCanvas(),
		run: run, v: v, t: t, names: names, used: map[string]bool{},
	}
	p.colours()
	p.y = margin
	p.line("title", p.title(), titleSize, true, ink)
	p.line("seen", p.summary(), summarySize, false, ink)
	closeUp := t.window(&run)
	p.paint("whole-run", cut{Span: history.Span{To: t.end}, unlabelled: closeUp.why != ""})
	if closeUp.why != "" {
		left, right := p.clip(closeUp.Span)
		p.front.box("window", left, p.y-axisHeight-2, max(4, right-left), 5, ink, none, "shown below")
		p.y += 16
		p.paint("close-up", closeUp)
	}
	p.legend()
	return p.write(w)
}

// paint draws the lanes for a part of the run, in a group with the given id.
func (p *painter) paint(id string, shown cut) {
	p.lanes.begin(id, "")
	defer p.lanes.end()
	shown.To = max(shown.To, shown.From+1)
	p.cut, p.axis = shown, axis{shown.Span, margin + labelWidth, pictureWidth - margin}
	clients := p.chosen(p.t.clients)
	nodes := p.chosen(p.t.nodes)
	p.line("shown", p.shown(len(clients), len(nodes)), textSize, shown.why != "", quiet)
	overlaps := p.overlapLabels()

	top := p.y
	p.notes()
	p.section("CLIENTS", "when each client considers itself the holder of "+p.lock())
	for i, c := range clients {
		p.clientLane(c, i%2 == 0)
	}
	p.section("NODES", p.rule())
	for i, n := range nodes {
		p.nodeLane(n, i%2 == 0)
	}
	p.grid(top)
	for _, m := range overlaps {
		p.band(m, top)
	}
}

// write puts the layers together.
func (p *painter) write(w io.Writer) error {
	height := p.y + margin/2
	var all bytes.Buffer // svgo ignores write errors
	out := svgo.New(&all)
	out.Start(pictureWidth, height, fmt.Sprintf(`viewBox="0 0 %.0f %.0f"`, pictureWidth, height),
		`role="img"`, `font-family="Liberation Sans, Arial, Helvetica, sans-serif"`)
	out.Title(humanize.Clean(p.title() + ". " + p.summary()))
	out.Rect(0, 0, pictureWidth, height, `fill="#ffffff"`)
	for _, layer := range []*canvas{p.back, p.lanes, p.front} {
		all.Write(layer.svg.Bytes())
	}
	out.End()
	_, err := w.Write(all.Bytes())
	return err
}

// chosen returns at most maxLanes lanes, sorted by number. It prefers lanes with findings, and
// then the busiest lanes.
func (p *painter) chosen(all map[int]*track) []*track {
	some := sorted(all)
	if len(some) <= maxLanes {
		return some
	}
	weight := map[*track]int{}
	for _, l := range some {
		weight[l] = l.in(p.cut.Span)
	}
	for i := range p.run.Marks {
		if m := &p.run.Marks[i]; m.Name == p.t.name && p.cut.Meets(m.Span()) {
			for _, number := range m.Clients {
				if l := p.t.clients[number]; l != nil && all[number] == l {
					weight[l] += 1_000_000
				}
			}
		}
	}
	slices.SortStableFunc(some, func(a, b *track) int { return cmp.Compare(weight[b], weight[a]) })
	some = some[:maxLanes]
	slices.SortFunc(some, func(a, b *track) int { return cmp.Compare(a.number, b.number) })
	return some
}

// section starts a group of lanes with a name and a one-line explanation.
func (p *painter) section(name, reading string) {
	p.y += 22
	p.lanes.text("section", margin, p.y-5, name, textSize, true, ink)
	reading = fitting(reading, p.axis.right-p.axis.left, textSize, false)
	if reading == "" {
		return
	}
	// The grid and the bands of overlaps pass behind the text.
	p.lanes.box("reading", p.axis.left-2, p.y-17, p.axis.right-p.axis.left+4, 16, translucent(white, 0.3), none, "")
	p.lanes.text("reading", p.axis.left, p.y-5, reading, textSize, false, quiet)
}

// lock names the lock that the picture shows.
func (p *painter) lock() string {
	if p.t.name == "" {
		return "the lock"
	}
	return "lock " + humanize.Quoted(p.t.name)
}

// rule returns the explanation of the node lanes.
func (p *painter) rule() string {
	h := p.run.History
	if len(p.t.nodes) == 0 {
		return "none"
	}
	rule := fmt.Sprintf("whose lock key each node stores; a quorum is %d of %d nodes", h.Quorum, h.Nodes)
	for _, n := range p.t.nodes {
		if len(n.keys) > 0 {
			return rule
		}
	}
	return "injected faults (lock keys were not recorded)"
}

// grid draws the time grid from top downwards, and the axis under the lanes.
func (p *painter) grid(top float64) {
	all, unit := p.axis.ticks()
	bottom := p.y + 4
	p.front.begin("axis", "time since the start of the run")
	last := p.axis.left - 100
	for _, t := range all {
		x := p.axis.x(t.at)
		p.back.line("grid", hairline, 1, point{x, top + 22}, point{x, bottom})
		p.front.line("tick", ink, 1, point{x, bottom}, point{x, bottom + 5})
		w := textWidth(t.label, textSize, false)
		if x-w/2 < last+8 || x+w/2 > p.axis.right+margin {
			continue
		}
		last = x + w/2
		p.front.anchored(anchorMiddle, "time", x, bottom+18, t.label, textSize, false, ink)
	}
	p.front.line("axis", ink, 1, point{p.axis.left, bottom}, point{p.axis.right, bottom})
	label := "time since the start of the run, in " + unit + " (reference clock, unaffected by clock faults)"
	p.front.anchored(anchorMiddle, "axis-label", (p.axis.left+p.axis.right)/2, bottom+35, label, textSize, false, quiet)
	p.front.end()
	p.y = bottom + axisHeight
}
