package report

import (
	"image/color"
	"math"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/font/liberation"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/vgimg"
)

// Chart dimensions are in points, and the resolution is in dots per inch.
const (
	width      = 720 * vg.Length(1)
	margin     = 12 * vg.Length(1)
	gap        = 14 * vg.Length(1) // between columns
	top        = 66 * vg.Length(1) // height of the title, subtitle and column headers
	lineHeight = 20 * vg.Length(1)
	thickness  = 12 * vg.Length(1) // height of a bar
	valueGap   = 8 * vg.Length(1)  // between a bar and its value
	nameSize   = 10 * vg.Length(1) // font size
	valueSize  = 9 * vg.Length(1)
	resolution = 144
)

// A painter draws a grid as a bar chart.
type painter struct {
	*grid
	*vgimg.Canvas
	height       vg.Length
	left, step   vg.Length // start of the first column, and distance between columns
	maxBarLength vg.Length
	least, most  float64 // values at the ends of the scale
}

// newPainter lays out the chart. It reserves the measured width of the row names to the
// left of the bars and of the values to the right, so that text cannot collide.
func newPainter(g *grid) *painter {
	p := &painter{grid: g, height: top + vg.Length(len(g.rows))*lineHeight + margin}
	p.Canvas = vgimg.NewWith(vgimg.UseWH(width, p.height), vgimg.UseDPI(resolution), vgimg.UseBackgroundColor(color.White))
	p.least, p.most = g.scale()
	names, values := vg.Length(0), vg.Length(0)
	for _, line := range g.rows {
		names = max(names, textWidth(line, nameSize, true))
	}
	for _, k := range g.bars {
		values = max(values, textWidth(k.text, valueSize, false))
	}
	p.left = margin + names + gap
	p.step = (width - margin + gap - p.left) / vg.Length(len(g.columns))
	p.maxBarLength = p.step - gap - values - valueGap
	return p
}

// paint draws the grid below a title. clients lists every client of the run.
func (p *painter) paint(title, about string, clients []string) *vgimg.Canvas {
	if p.logScale {
		about += " Log scale: grid lines are a factor of 10 apart."
	}
	if p.spread {
		about += " Whiskers: range of the rounds."
	}
	p.write(title, margin, 22, 14, true, ink)
	p.write(about, margin, 38, nameSize, false, muted)
	headerSize := nameSize
	for _, column := range p.columns {
		headerSize = min(headerSize, nameSize*(p.step-gap)/textWidth(column, nameSize, true))
	}
	for i, column := range p.columns {
		x := p.left + vg.Length(i)*p.step
		p.write(column, x, top-6, headerSize, true, ink)
		p.rule(x)
	}
	for i, line := range p.rows {
		p.row(line, top+(vg.Length(i)+0.5)*lineHeight, colorOf(line, clients))
	}
	return p.Canvas
}

func (p *painter) row(name string, y vg.Length, shade color.Color) {
	p.write(name, margin, y+3.5, nameSize, name == Ours, ink)
	for i, column := range p.columns {
		x := p.left + vg.Length(i)*p.step
		k, ok := p.bars[cell{name, column}]
		if !ok {
			p.value("not run", x+valueGap, y, muted)
			continue
		}
		from, to := x+p.place(k.from), x+p.place(k.to)
		p.SetColor(shade)
		if p.logScale {
			p.box(from, to, y, thickness/3)
			p.dot(from, y)
		} else {
			p.box(from, to, y, thickness)
		}
		if k.low != k.high {
			p.SetColor(ink)
			p.box(x+p.place(k.low), x+p.place(k.high), y, 1)
		}
		p.value(k.text, max(from, to, x+p.place(k.high))+valueGap, y, ink)
	}
}

// value draws text centered at y, and erases the grid lines behind it.
func (p *painter) value(text string, x, y vg.Length, shade color.Color) {
	p.SetColor(color.White)
	p.box(x-1, x+textWidth(text, valueSize, false)+1, y, thickness)
	p.write(text, x, y+3, valueSize, false, shade)
}

// rule draws the grid lines of the column at x.
func (p *painter) rule(x vg.Length) {
	p.SetColor(hairline)
	middle, long := (top+p.height-margin)/2, p.height-margin-top
	p.box(x-0.5, x+0.5, middle, long)
	for v := p.least * 10; p.logScale && v <= p.most; v *= 10 {
		p.box(x+p.place(v)-0.5, x+p.place(v)+0.5, middle, long)
	}
}

// place returns the distance of v from the start of its column.
func (p *painter) place(v float64) vg.Length {
	if p.logScale {
		return p.maxBarLength * vg.Length(math.Log(max(v, p.least)/p.least)/math.Log(p.most/p.least))
	}
	return p.maxBarLength * vg.Length(v/p.most)
}

// box fills a horizontal rectangle that is centered at y, measured from the top of the chart.
func (p *painter) box(from, to, y, thick vg.Length) {
	var path vg.Path
	low, high := p.height-y-thick/2, p.height-y+thick/2
	path.Move(vg.Point{X: from, Y: low})
	path.Line(vg.Point{X: to, Y: low})
	path.Line(vg.Point{X: to, Y: high})
	path.Line(vg.Point{X: from, Y: high})
	path.Close()
	p.Fill(path)
}

func (p *painter) dot(x, y vg.Length) {
	var path vg.Path
	center := vg.Point{X: x, Y: p.height - y}
	path.Move(center.Add(vg.Point{X: thickness / 3}))
	path.Arc(center, thickness/3, 0, 2*math.Pi)
	path.Close()
	p.Fill(path)
}

// write draws s on the baseline y, and shrinks it if it would not fit.
func (p *painter) write(s string, x, y, size vg.Length, bold bool, shade color.Color) {
	p.SetColor(shade)
	size *= min(1, (width-margin-x)/textWidth(s, size, bold))
	p.FillString(face(size, bold), vg.Point{X: x, Y: p.height - y}, s)
}

var fonts = font.NewCache(liberation.Collection())

func face(size vg.Length, bold bool) font.Face {
	f := font.Font{Typeface: "Liberation", Variant: "Sans"}
	if bold {
		f.Weight = xfont.WeightBold
	}
	return fonts.Lookup(f, size)
}

func textWidth(s string, size vg.Length, bold bool) vg.Length {
	f := face(size, bold)
	return f.Width(s)
}
