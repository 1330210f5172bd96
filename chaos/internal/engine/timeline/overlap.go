package timeline

import (
	"cmp"
	"slices"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// labelRows is the maximum number of rows of overlap labels.
const labelRows = 3

// overlaps returns the visible overlaps of the lock, sorted by time.
func (p *painter) overlaps() []*report.Mark {
	var all []*report.Mark
	for i := range p.run.Marks {
		m := &p.run.Marks[i]
		if m.Kind == report.Overlap && m.Name == p.t.name && p.visible(m.Span()) {
			all = append(all, m)
		}
	}
	slices.SortStableFunc(all, func(a, b *report.Mark) int { return cmp.Compare(a.From, b.From) })
	return all[:min(len(all), maxBars)]
}

// overlapWords returns the label of an overlap: its holders and its duration.
func (p *painter) overlapWords(m *report.Mark) string {
	return "OVERLAP: " + holders(m.Clients) + ", " + humanize.Length(m.To-m.From)
}

// overlapLabels writes labels for the overlaps above the lanes, and returns the overlaps.
func (p *painter) overlapLabels() []*report.Mark {
	all := p.overlaps()
	if len(all) == 0 {
		return nil
	}
	p.used["overlap"] = true
	if p.cut.unlabelled {
		return all
	}
	const height = 20.0
	var ends []float64
	unnamed := 0
	for _, m := range all {
		label := fitting(p.overlapWords(m), p.axis.right-p.axis.left-12, textSize, true)
		w := textWidth(label, textSize, true) + 12
		left, right := p.clip(m.Span())
		x := min(max((left+right-w)/2, p.axis.left), p.axis.right-w)
		row := slices.IndexFunc(ends, func(e float64) bool { return e+4 <= x })
		if row < 0 {
			if len(ends) == labelRows {
				unnamed++
				continue
			}
			row = len(ends)
			ends = append(ends, 0)
		}
		ends[row] = x + w
		y := p.y + 4 + float64(row)*height
		p.front.box("overlap", x, y, w, height-3, red, none, m.Text)
		p.front.anchored(anchorMiddle, "overlap-label", x+w/2, y+12.5, label, textSize, true, white)
	}
	p.lanes.text("section", margin, p.y+17, "OVERLAPS", textSize, true, red)
	if unnamed > 0 {
		p.lanes.text("section", margin, p.y+33, "and "+humanize.Thousands(unnamed)+" more", smallSize, false, red)
		if len(ends) < 2 {
			ends = append(ends, 0)
		}
	}
	p.y += 4 + float64(len(ends))*height
	return all
}

// band draws an overlap as a vertical band across all lanes.
func (p *painter) band(m *report.Mark, top float64) {
	left, right := p.clip(m.Span())
	bottom := p.y - axisHeight
	p.back.box("overlap", left, top-4, max(2, right-left), bottom-top+4, translucent(red, 0.84), none, p.overlapWords(m))
	for _, x := range []float64{left, max(right, left+2)} {
		p.back.line("overlap", red, 1, point{x, top - 4}, point{x, bottom})
	}
}
