package report

import (
	"fmt"
	"os"
	"path/filepath"

	"gonum.org/v1/plot/vg/vgimg"
)

// An image is a chart that was written to a file.
type image struct{ section, title, file string }

// draw writes the run's charts into a folder.
func (r *Run) draw(folder, name string) ([]image, error) {
	var images []image
	for i := range charts {
		c := &charts[i]
		s := r.Section(c.section)
		if s == nil {
			continue
		}
		g := c.grid(s)
		if len(g.rows) == 0 {
			continue
		}
		p := image{c.section, c.title, c.file(name)}
		if err := writePNG(newPainter(g).paint(p.title, c.about, r.subjects()), filepath.Join(folder, p.file)); err != nil {
			return nil, fmt.Errorf("%s: %w", p.file, err)
		}
		images = append(images, p)
	}
	return images, nil
}

func writePNG(canvas *vgimg.Canvas, file string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := (vgimg.PngCanvas{Canvas: canvas}).WriteTo(f); err != nil {
		return err
	}
	return f.Close()
}
