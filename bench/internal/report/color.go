package report

import (
	"image/color"
	"slices"
)

// The client colors are based on the colorblind-safe palette of Okabe and Ito.
var (
	oursColor     = color.RGBA{0, 114, 178, 255}
	baselineColor = color.RGBA{140, 140, 140, 255}
	peerColors    = []color.RGBA{{230, 159, 0, 255}, {0, 158, 115, 255}, {204, 121, 167, 255}, {86, 180, 233, 255}}
	ink           = color.RGBA{26, 26, 26, 255}
	muted         = color.RGBA{95, 99, 104, 255}
	hairline      = color.RGBA{234, 236, 239, 255}
)

// colorOf returns the color of a row. All configurations of a library have the same color in every
// chart of a run. Rows that stand for a parameter value use our client's color.
func colorOf(row string, clients []string) color.Color {
	if row == Baseline {
		return baselineColor
	}
	var peers []string
	for _, c := range clients {
		if isPeer(c) {
			peers = append(peers, library(c))
		}
	}
	if i := slices.Index(distinct(peers), library(row)); i >= 0 {
		return peerColors[i%len(peerColors)]
	}
	return oursColor
}
