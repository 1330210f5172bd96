//go:build !race

package race

const (
	// Enabled reports whether the race detector is on.
	Enabled = false

	// Stride is the factor by which a long test reduces its seeds, rounds or steps.
	Stride = 1
)
