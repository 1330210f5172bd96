package timeline

import (
	"bytes"
	"fmt"
	"image/color"

	svgo "github.com/ajstarks/svgo/float"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A canvas is one SVG layer of the picture. Coordinates are in pixels from the top left
// corner.
type canvas struct {
	out *svgo.SVG
	svg bytes.Buffer
}

type point struct{ x, y float64 }

func newCanvas() *canvas {
	c := &canvas{}
	c.out = svgo.New(&c.svg)
	return c
}

// begin opens a group whose tooltip is title.
func (c *canvas) begin(id, title string) {
	c.out.Gid(id)
	if title != "" {
		c.out.Title(humanize.Clean(title))
	}
}

func (c *canvas) end() { c.out.Gend() }

// titled calls draw in a group whose tooltip is title.
func (c *canvas) titled(title string, draw func()) {
	if title == "" {
		draw()
		return
	}
	c.out.Group(`class="pointed"`)
	c.out.Title(humanize.Clean(title))
	draw()
	c.out.Gend()
}

func (c *canvas) box(class string, x, y, w, h float64, fill, edge color.NRGBA, title string) {
	c.frame(class, x, y, w, h, fill, edge, 1, title)
}

// frame is like box, with a border of the given thickness.
func (c *canvas) frame(class string, x, y, w, h float64, fill, edge color.NRGBA, thick float64, title string) {
	c.titled(title, func() { c.out.Rect(x, y, w, h, style(class, fill, edge, thick)...) })
}

func (c *canvas) polygon(class string, fill color.NRGBA, title string, points ...point) {
	xs, ys := coordinates(points)
	c.titled(title, func() { c.out.Polygon(xs, ys, style(class, fill, ink, 1)...) })
}

func (c *canvas) line(class string, colour color.NRGBA, thick float64, points ...point) {
	xs, ys := coordinates(points)
	c.out.Polyline(xs, ys, style(class, none, colour, thick)...)
}

// An anchor is the point of a text that its x coordinate refers to.
type anchor string

const (
	anchorStart  anchor = "start"
	anchorMiddle anchor = "middle"
	anchorEnd    anchor = "end"
)

// text draws t left-aligned at x, on the baseline y.
func (c *canvas) text(class string, x, y float64, t string, size float64, bold bool, colour color.NRGBA) {
	c.anchored(anchorStart, class, x, y, t, size, bold, colour)
}

// anchored is like text, but the viewer aligns t at x using its own font metrics.
func (c *canvas) anchored(at anchor, class string, x, y float64, t string, size float64, bold bool, colour color.NRGBA) {
	t = humanize.Clean(t)
	if t == "" {
		return
	}
	attributes := append(style(class, colour, none, 0), fmt.Sprintf(`font-size="%.3g"`, size))
	if at != anchorStart {
		attributes = append(attributes, fmt.Sprintf(`text-anchor="%s"`, at))
	}
	if bold {
		attributes = append(attributes, `font-weight="bold"`)
	}
	c.out.Text(x, y, t, attributes...)
}

// hatch draws slanted lines over a box.
func (c *canvas) hatch(class string, x, y, w, h, gap float64, colour color.NRGBA) {
	for left := x - h; left < x+w; left += gap {
		from, to := point{left, y + h}, point{left + h, y}
		if from.x < x {
			from = point{x, y + h - (x - left)}
		}
		if to.x > x+w {
			to = point{x + w, y + left + h - x - w}
		}
		c.line(class, colour, 1, from, to)
	}
}

func coordinates(points []point) (xs, ys []float64) {
	for _, p := range points {
		xs, ys = append(xs, p.x), append(ys, p.y)
	}
	return xs, ys
}

// style returns the attributes of a shape.
func style(class string, fill, edge color.NRGBA, thick float64) []string {
	all := []string{fmt.Sprintf(`class="%s"`, class), paint("fill", fill)}
	if edge.A > 0 {
		all = append(all, paint("stroke", edge), fmt.Sprintf(`stroke-width="%.2g"`, thick))
	}
	return all
}

// paint returns the attributes that set the fill or stroke to c.
func paint(what string, c color.NRGBA) string {
	switch c.A {
	case 0:
		return what + `="none"`
	case 255:
		return fmt.Sprintf(`%s="#%02x%02x%02x"`, what, c.R, c.G, c.B)
	}
	return fmt.Sprintf(`%s="#%02x%02x%02x" %s-opacity="%.2f"`, what, c.R, c.G, c.B, what, float64(c.A)/255)
}
