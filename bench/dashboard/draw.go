package main

import (
	"fmt"
	"image/color"
	"os"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	vgdraw "gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgimg"
)

type chart struct {
	title, unit string
	lines       []line
}

// palette is safe for red-green colour blindness.
var palette = []color.RGBA{
	{0, 114, 178, 255}, {230, 159, 0, 255}, {0, 158, 115, 255}, {213, 94, 0, 255},
	{204, 121, 167, 255}, {86, 180, 233, 255}, {90, 90, 90, 255},
}

// draw writes the charts to a PNG file, in two columns.
func draw(charts []*chart, last time.Duration, file string) error {
	const columns, width, height = 2, 17 * vg.Centimeter, 6.2 * vg.Centimeter
	rows := (len(charts) + columns - 1) / columns
	canvas := vgimg.NewWith(vgimg.UseWH(columns*width, vg.Length(rows)*height), vgimg.UseDPI(110))
	grid := vgdraw.Tiles{
		Rows: rows, Cols: columns, PadX: 8 * vg.Millimeter, PadY: 6 * vg.Millimeter,
		PadTop: 3 * vg.Millimeter, PadBottom: 3 * vg.Millimeter, PadLeft: 3 * vg.Millimeter, PadRight: 5 * vg.Millimeter,
	}
	for i, c := range charts {
		p, legend, err := c.plot(last)
		if err != nil {
			return err
		}
		// The legend has its own column, so that it cannot cover the data.
		const legendWidth = 3.4 * vg.Centimeter
		tile := grid.At(vgdraw.New(canvas), i%columns, i/columns)
		p.Draw(vgdraw.Crop(tile, 0, -legendWidth, 0, 0))
		legend.Draw(vgdraw.Crop(tile, tile.Size().X-legendWidth+3*vg.Millimeter, 0, 0, -7*vg.Millimeter))
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	if _, err := (vgimg.PngCanvas{Canvas: canvas}).WriteTo(f); err != nil {
		return err
	}
	return f.Close()
}

func (c *chart) plot(last time.Duration) (*plot.Plot, *plot.Legend, error) {
	p, legend := plot.New(), plot.NewLegend()
	p.Title.Text = c.title
	p.Title.Padding = 2 * vg.Millimeter
	p.X.Min, p.X.Max, p.Y.Min = 0, last.Seconds(), 0
	p.X.Label.Text = "seconds"
	legend.Top, legend.Left = true, true
	legend.TextStyle.Font.Size = 9
	legend.Padding = 0.8 * vg.Millimeter
	grid := plotter.NewGrid()
	grid.Vertical.Color, grid.Horizontal.Color = color.Gray{230}, color.Gray{230}
	p.Add(grid)
	most := 0.0
	for i, l := range c.lines {
		points := make(plotter.XYs, len(l.points))
		for j, at := range l.points {
			points[j] = plotter.XY{X: at.at, Y: at.value}
			most = max(most, at.value)
		}
		if len(points) == 0 {
			continue
		}
		drawn, err := plotter.NewLine(points)
		if err != nil {
			return nil, nil, err
		}
		drawn.Color, drawn.Width = palette[i%len(palette)], 1.2
		p.Add(drawn)
		if len(c.lines) <= len(palette) {
			legend.Add(l.name, drawn)
		}
	}
	if len(c.lines) > len(palette) { // colours repeat, so they cannot identify a series
		legend.Add(fmt.Sprintf("%d series", len(c.lines)))
	}
	p.X.Min, p.X.Max = 0, last.Seconds()
	p.Y.Min, p.Y.Max = 0, max(most*1.1, 1e-3)
	p.Y.Tick.Marker = ticks{c.unit}
	return p, &legend, nil
}

// ticks labels the Y axis in the panel's unit.
type ticks struct{ unit string }

func (t ticks) Ticks(least, most float64) []plot.Tick {
	all := plot.DefaultTicks{}.Ticks(least, most)
	for i := range all {
		if all[i].Label == "" {
			continue
		}
		switch v := all[i].Value; {
		case t.unit == "s" && most < 1:
			all[i].Label = fmt.Sprintf("%.3g ms", v*1000)
		case t.unit == "s":
			all[i].Label = fmt.Sprintf("%.3g s", v)
		case t.unit == "ops":
			all[i].Label = fmt.Sprintf("%.3g/s", v)
		case t.unit == "percentunit":
			all[i].Label = fmt.Sprintf("%.3g %%", v*100)
		}
	}
	return all
}
