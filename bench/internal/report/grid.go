package report

import (
	"math"
	"slices"
)

// A grid holds the values that a chart shows.
type grid struct {
	rows, columns []string
	bars          map[cell]bar
	logScale      bool
	spread        bool // whether any bar has a whisker for the range of its rounds
}

type cell struct{ row, column string }

type bar struct {
	from, to  float64
	low, high float64 // minimum and maximum of the rounds; linear scale only
	text      string
}

func (c *chart) grid(s *Section) *grid {
	g := &grid{bars: map[cell]bar{}, logScale: c.from != ""}
	several := len(s.subjects()) > 1
	if !several && c.rows == "" {
		return g
	}
	for i := range s.Samples {
		m := &s.Samples[i]
		if len(m.Rounds) == 0 || m.Quantity != c.from && m.Quantity != c.to || several && !m.hasParams(c.only) {
			continue
		}
		at := cell{m.Subject, s.phrase(P(c.columns, m.Param(c.columns)))}
		if !several {
			at.row = s.phrase(P(c.rows, m.Param(c.rows)))
		}
		g.add(at, m, c)
	}
	return g
}

func (g *grid) add(at cell, m *Sample, c *chart) {
	if !slices.Contains(g.rows, at.row) {
		g.rows = append(g.rows, at.row)
	}
	if !slices.Contains(g.columns, at.column) {
		g.columns = append(g.columns, at.column)
	}
	b := g.bars[at]
	if m.Quantity == c.from {
		b.from = m.Median()
	}
	if m.Quantity == c.to {
		b.to, b.text = m.Median(), m.value()
	}
	if !g.logScale {
		b.low, b.high = m.Spread()
		g.spread = g.spread || b.low != b.high
	}
	g.bars[at] = b
}

// scale returns the values at the two ends of a column.
func (g *grid) scale() (least, most float64) {
	most = 1e-9 // not zero, because values are divided by it
	for _, b := range g.bars {
		most = max(most, b.to, b.high)
	}
	if !g.logScale {
		return 0, most
	}
	least = most
	for _, b := range g.bars {
		if b.from > 0 {
			least = min(least, b.from)
		}
	}
	return math.Pow10(int(math.Ceil(math.Log10(least))) - 1), most
}
