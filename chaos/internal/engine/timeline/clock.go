package timeline

import (
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// minOffset is the smallest offset of a clock that is drawn.
const minOffset = time.Millisecond

// A step is a clock's offset between two measurements.
type step struct {
	history.Span
	offset  time.Duration // at From
	drift   time.Duration // how much the offset has grown by To
	changed bool          // the offset differs visibly from the previous step's
}

// offsetAt returns the offset at the time within the step that is nearest to t.
func (s *step) offsetAt(t time.Duration) time.Duration {
	elapsed := min(max(t-s.From, 0), s.Length())
	return s.offset + time.Duration(float64(s.drift)*float64(elapsed)/float64(max(s.Length(), 1)))
}

// shifts returns a clock's offsets in the visible window as steps, and their range, which includes
// 0. It returns nil if all offsets are below minOffset.
func (p *painter) shifts(clock []reading) (steps []step, low, high time.Duration) {
	for i, r := range clock {
		s := step{Span: history.Span{From: r.at, To: p.t.end}, offset: r.offset}
		if i+1 < len(clock) {
			s.To, s.drift = clock[i+1].at, clock[i+1].offset-r.offset
		}
		if s.To > p.cut.From && s.From <= p.cut.To {
			steps = append(steps, s)
			last := s.offsetAt(p.cut.To)
			low, high = min(low, r.offset, last), max(high, r.offset, last)
		}
	}
	if max(-low, high) < minOffset {
		return nil, 0, 0
	}
	for i := range steps {
		steps[i].changed = i == 0 || (steps[i].offset-steps[i-1].offset).Abs() > (high-low)/20
	}
	return steps, low, high
}

// clock draws a clock's offset from true time as a line through its measurements, and labels those
// at which the offset has changed.
func (p *painter) clock(steps []step, low, high time.Duration, y float64) {
	p.caption(y+13, "clock")
	p.used["clock"] = true
	const height = clockRow - 8
	at := func(offset time.Duration) float64 {
		return y + 1 + height*(float64(high)-float64(offset))/(float64(high)-float64(low))
	}
	p.lanes.line("true-time", laneEdge, 1, point{p.axis.left, at(0)}, point{p.axis.right, at(0)})
	var points []point
	busy := p.axis.left - 1 // right edge of the latest label
	for _, s := range steps {
		left, right := p.clip(s.Span)
		points = append(points, point{left, at(s.offsetAt(p.cut.From))}, point{right, at(s.offsetAt(p.cut.To))})
		label := humanize.Signed(s.offset)
		w := textWidth(label, smallSize, false)
		if !s.changed || s.Length() == 0 || left+4 <= busy || left+4+w >= p.axis.right {
			continue
		}
		base := at(s.offset) + 11
		if at(s.offset) > y+height/2 {
			base = at(s.offset) - 3
		}
		p.lanes.text("offset", left+4, base, label, smallSize, false, ink)
		busy = left + 10 + w
	}
	p.lanes.line("clock", ink, 1.5, points...)
}
