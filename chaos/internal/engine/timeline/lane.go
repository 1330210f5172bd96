package timeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Sizes of lanes.
const (
	lanePad   = 5.0
	barHeight = 18.0
	clockRow  = 22.0
)

// ground paints a lane's background.
func (p *painter) ground(height float64, striped bool) {
	fill := white
	if striped {
		fill = stripe
	}
	p.back.box("lane", margin, p.y, pictureWidth-2*margin, height, fill, none, "")
	p.back.line("lane", laneEdge, 0.5, point{margin, p.y + height}, point{pictureWidth - margin, p.y + height})
}

// caption names a row of a lane, at the right end of the label column.
func (p *painter) caption(y float64, text string) {
	p.lanes.anchored(anchorEnd, "caption", margin+labelWidth-8, y, text, smallSize, false, quiet)
}

// clientLane draws a client's acquire calls, holds, critical sections, extensions and faults.
func (p *painter) clientLane(c *track, striped bool) {
	flags := p.flagsOf(c, true)
	rows := p.place(flags)
	holdIntervals := p.within(c.holdIntervals)
	levels, height := levels(holdIntervals)
	clock, low, high := p.shifts(c.clock)

	top := p.y + lanePad
	bars := top + float64(rows)*flagHeight
	bottom := bars + float64(height)*barHeight
	below := bottom + lanePad
	if len(c.extended)+len(c.notExtended) > 0 {
		below += extensionRow
	}
	end := below
	if len(clock) > 0 {
		end += clockRow
	}
	p.ground(end-p.y, striped)
	p.lanes.begin(fmt.Sprintf("client-%d", c.number), "")
	p.lanes.box("swatch", margin+2, bars+4, 10, 10, p.colourOf(c.number), dark(p.colourOf(c.number)), "")
	p.lanes.text("name", margin+17, bars+13, history.Owner(c.number), textSize, true, ink)

	p.waits(c, bars)
	for i := range holdIntervals {
		p.holdInterval(&holdIntervals[i], bars+float64(levels[i])*barHeight)
	}
	p.works(c, holdIntervals, levels, bars)
	for _, b := range p.within(c.stalls) {
		left, right := p.clip(b.Span)
		p.used["stall"] = true
		p.lanes.box("stall", left, bars, max(2, right-left), bottom-bars, none, faulty, b.title)
		p.lanes.hatch("stall", left, bars, max(2, right-left), bottom-bars, 7, faulty)
	}
	for _, b := range p.within(c.elsewhere) {
		left, right := p.clip(b.Span)
		p.used["elsewhere"] = true
		p.lanes.box("elsewhere", left, bottom+1, max(1, right-left), 2, faded(p.colourOf(c.number), 0.6), none, b.title)
	}
	p.extensions("extended", c.extended, bottom+extensionRow-3)
	p.extensions("not-extended", c.notExtended, bottom+extensionRow-3)
	p.outlines(c.number, bars, bottom)
	p.paintFlags(flags, top, bottom)
	if len(clock) > 0 {
		p.clock(clock, low, high, below)
	}
	p.lanes.end()
	p.y = end
}

// levels stacks overlapping bars, which occur when two workers of one client hold the lock at
// once. It returns each bar's level and the number of levels, at least 1.
func levels(bars []bar) (level []int, height int) {
	var ends []time.Duration
	for i := range bars {
		l := slices.IndexFunc(ends, func(e time.Duration) bool { return e <= bars[i].From })
		switch {
		case l >= 0:
			ends[l] = bars[i].To
		case len(ends) < flagRows:
			l = len(ends)
			ends = append(ends, bars[i].To)
		default:
			l = len(ends) - 1
		}
		level = append(level, l)
	}
	return level, max(1, len(ends))
}

// waits draws a client's acquire calls as thin grey lines, so that only holds have the client's colour. A
// call that failed ends with a vertical stroke.
func (p *painter) waits(c *track, y float64) {
	for _, b := range p.within(c.waits) {
		left, right := p.clip(b.Span)
		p.used["wait"] = true
		p.lanes.waitLine("wait", left, y, max(1, right-left), b.title)
		if b.ended != granted && p.isIn(b.To) {
			p.used["refused"] = true
			p.lanes.refusal("refused", right, y)
		}
	}
}

// waitLine draws an acquire call in the row that starts at y. An invisible border makes the tooltip easier
// to reach.
func (c *canvas) waitLine(class string, x, y, width float64, title string) {
	c.titled(title, func() {
		c.out.Rect(x, y+8.25, width, 1.5, append(style(class, waiting, none, 0), `stroke="transparent" stroke-width="6"`)...)
	})
}

// refusal draws the end of an acquire call that failed.
func (c *canvas) refusal(class string, x, y float64) {
	c.line(class, waiting, 1, point{x, y + 5}, point{x, y + 13})
}

// holdInterval draws one period in which a client held the lock.
func (p *painter) holdInterval(b *bar, y float64) {
	left, right := p.clip(b.Span)
	p.used["belief"] = true
	colour := p.colourOf(b.owner)
	p.lanes.box("belief", left, y+1, max(1.5, right-left), barHeight-2, colour, dark(colour), b.title)
}

// works draws a client's critical sections inside the bars of its holds. A section that
// outlasts its lock extends beyond the bar.
func (p *painter) works(c *track, holdIntervals []bar, levels []int, y float64) {
	for _, b := range p.within(c.works) {
		level := 0
		for i := range holdIntervals {
			if holdIntervals[i].token == b.token {
				level = levels[i]
			}
		}
		left, right := p.clip(b.Span)
		p.used["work"] = true
		p.lanes.box("work", left, y+float64(level)*barHeight+6.5, max(1.5, right-left), 5, ink, white, b.title)
	}
}

// outlines draws a red frame around a client's hold during an overlap.
func (p *painter) outlines(client int, top, bottom float64) {
	for _, m := range p.overlaps() {
		if slices.Contains(m.Clients, client) {
			left, right := p.clip(m.Span())
			p.front.frame("overlap", left, top-1, max(right, left+2)-left, bottom+1-(top-1), none, red, 2.5, p.overlapWords(m))
		}
	}
}

// nodeLane draws a node's faults, keys and clock offset.
func (p *painter) nodeLane(n *track, striped bool) {
	flags := p.flagsOf(n, false)
	rows := p.place(flags)
	top := p.y + lanePad
	bars := top + float64(rows)*flagHeight
	bottom := bars + barHeight
	end := bottom + lanePad
	clock, low, high := p.shifts(n.clock)
	if len(clock) > 0 {
		end += clockRow
	}
	p.ground(end-p.y, striped)
	p.lanes.begin(fmt.Sprintf("node-%d", n.number), "")
	p.lanes.text("name", margin+2, bars+13, fmt.Sprintf("node %d", n.number), textSize, true, ink)
	if rows > 0 {
		p.caption(top+11, "faults")
	}
	if len(n.keys) > 0 {
		p.caption(bars+13, "keys")
	}
	for _, b := range p.within(n.keys) {
		p.key(&b, bars)
	}
	p.paintFlags(flags, top, bottom)
	if len(clock) > 0 {
		p.clock(clock, low, high, bottom+lanePad)
	}
	p.lanes.end()
	p.y = end
}

// key draws a lock key on a node, with its owner's name if that fits.
func (p *painter) key(b *bar, y float64) {
	left, right := p.clip(b.Span)
	colour := p.colourOf(b.owner)
	p.used["key"] = true
	if b.owner < 1 {
		p.used["unowned"] = true
	}
	p.lanes.box("key", left, y+2, max(1.5, right-left), barHeight-4, faded(colour, 0.75), dark(colour), b.title)
	if b.owner < 1 {
		return
	}
	for _, label := range []string{history.Owner(b.owner), fmt.Sprint(b.owner)} {
		if w := textWidth(label, smallSize, false); w+6 <= right-left {
			p.lanes.text("owner", left+4, y+13, label, smallSize, false, inkOn(faded(colour, 0.75)))
			return
		}
	}
}
