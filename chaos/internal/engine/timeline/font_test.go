package timeline_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/image/font/gofont/gobold"
	"golang.org/x/image/font/gofont/goregular"
	"golang.org/x/image/font/opentype"
	"gonum.org/v1/plot/font"

	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
)

// A rectangle is the area that an element covers.
type rectangle struct{ left, top, right, bottom float64 }

func (r rectangle) intersects(o rectangle) bool {
	return r.left < o.right && o.left < r.right && r.top < o.bottom && o.top < r.bottom
}

func (r rectangle) contains(o rectangle) bool {
	return r.left <= o.left && o.right <= r.right && r.top <= o.top && o.bottom <= r.bottom
}

// number returns a numeric attribute, or 0 if the element does not have it.
func (e *element) number(name string) float64 {
	n, _ := strconv.ParseFloat(e.Attr[name], 64)
	return n
}

func (e *element) rectangle() rectangle {
	x, y := e.number("x"), e.number("y")
	return rectangle{x, y, x + e.number("width"), y + e.number("height")}
}

// A family is the font that a viewer renders all text with.
type family struct{ regular, bold *opentype.Font }

func parseFamily(t *testing.T, regular, bold []byte) (f family) {
	var err error
	f.regular, err = opentype.Parse(regular)
	require.NoError(t, err)
	f.bold, err = opentype.Parse(bold)
	require.NoError(t, err)
	return f
}

// extent returns the area of a text element. Like librsvg, it ignores textLength.
func (f family) extent(e *element) rectangle {
	size := e.number("font-size")
	face := font.Face{Font: font.Font{Size: font.Length(size)}, Face: f.regular}
	if e.Attr["font-weight"] == "bold" {
		face.Face = f.bold
	}
	width := face.Width(e.Text).Points()
	left := e.number("x") - width*map[string]float64{"middle": 0.5, "end": 1}[e.Attr["text-anchor"]]
	return rectangle{left, e.number("y") - 0.76*size, left + width, e.number("y") + 0.2*size}
}

func TestTextFitsWithFallbackFonts(t *testing.T) {
	t.Run("Go", func(t *testing.T) { testTextFits(t, parseFamily(t, goregular.TTF, gobold.TTF)) })
	t.Run("DejaVu Sans", func(t *testing.T) {
		const folder = "/usr/share/fonts/truetype/dejavu"
		regular, err := os.ReadFile(filepath.Join(folder, "DejaVuSans.ttf"))
		if err != nil {
			t.Skip("needs Debian's package fonts-dejavu-core")
		}
		bold, err := os.ReadFile(filepath.Join(folder, "DejaVuSans-Bold.ttf"))
		require.NoError(t, err)
		testTextFits(t, parseFamily(t, regular, bold))
	})
}

// testTextFits checks that no text leaves the picture, collides with other text or a legend
// symbol, or overflows the box of an overlap label.
func testTextFits(t *testing.T, f family) {
	runs := map[string]report.Run{"short": reporttest.Violated(4, 2*time.Second, 5)}
	maps.Copy(runs, samples())
	for name, run := range runs {
		all := draw(t, run)
		picture := all[0].rectangle()
		var taken []rectangle
		for _, symbol := range in(all, "legend", "sign") {
			taken = append(taken, symbol.rectangle())
		}
		var lastBox rectangle
		for i := range all {
			e := &all[i]
			if e.Name == "rect" {
				lastBox = e.rectangle()
			}
			if e.Name != "text" {
				continue
			}
			text := f.extent(e)
			assert.True(t, picture.contains(text), "%s: %q leaves the picture", name, e.Text)
			assert.False(t, slices.ContainsFunc(taken, text.intersects), "%s: %q collides", name, e.Text)
			if class := e.Attr["class"]; class == "overlap-label" || class == "owner" {
				assert.True(t, lastBox.contains(text), "%s: %q overflows its box", name, e.Text)
			}
			taken = append(taken, text)
		}
	}
}
