package timeline

import (
	"strings"
	"sync"
	"unicode/utf8"

	xfont "golang.org/x/image/font"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/font/liberation"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// fonts holds Liberation Sans, the picture's preferred font.
var fonts = sync.OnceValue(func() *font.Cache { return font.NewCache(liberation.Collection()) })

// fallbackRoom is the extra width reserved per character, in em. A viewer without Liberation
// Sans or Arial substitutes another font, usually DejaVu Sans, which is about 0.1 em wider per
// character. The textLength attribute cannot prevent that, because librsvg ignores it.
const fallbackRoom = 0.125

// textWidth returns the width to reserve for t. The rendered text is usually narrower, so centered
// and right-aligned text must use canvas.anchored instead of subtracting this width.
func textWidth(t string, size float64, bold bool) float64 {
	f := font.Font{Typeface: "Liberation", Variant: "Sans"}
	if bold {
		f.Weight = xfont.WeightBold
	}
	face := fonts().Lookup(f, font.Length(size))
	t = humanize.Clean(t)
	return face.Width(t).Points() + fallbackRoom*size*float64(utf8.RuneCountInString(t))
}

// fitting truncates t to width. It returns "" if fewer than four characters fit.
func fitting(t string, width, size float64, bold bool) string {
	t = humanize.Clean(t)
	if textWidth(t, size, bold) <= width {
		return t
	}
	r := []rune(t)
	for n := len(r) - 1; n >= 4; n-- {
		if s := strings.TrimRight(string(r[:n]), " ") + "..."; textWidth(s, size, bold) <= width {
			return s
		}
	}
	return ""
}

// wrapped breaks t into lines no wider than width.
func wrapped(t string, width, size float64, bold bool) []string {
	var lines []string
	current := ""
	for _, word := range strings.Fields(humanize.Clean(t)) {
		longer := word
		if current != "" {
			longer = current + " " + word
		}
		if current != "" && textWidth(longer, size, bold) > width {
			lines = append(lines, current)
			longer = word
		}
		current = longer
	}
	if current != "" {
		lines = append(lines, current)
	}
	return lines
}
