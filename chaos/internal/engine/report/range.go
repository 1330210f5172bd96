package report

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// A Range holds the least and the greatest of some values.
type Range struct {
	Min float64 `json:"min"`
	Max float64 `json:"max"`
}

// rangeOf needs at least one value.
func rangeOf(values ...float64) Range { return Range{Min: slices.Min(values), Max: slices.Max(values)} }

// union returns the range that covers r and other. The zero Range is empty.
func (r Range) union(other Range) Range {
	if r == (Range{}) || other == (Range{}) {
		return cmp.Or(r, other)
	}
	return rangeOf(r.Min, r.Max, other.Min, other.Max)
}

// format returns a text such as "2 s" or "300 ms to 1.5 s".
func (r Range) format(value func(float64) string) string {
	least, greatest := value(r.Min), value(r.Max)
	if least == greatest {
		return least
	}
	return least + " to " + greatest
}

func length(ms float64) string { return humanize.Length(ofMillis(ms)) }

// number keeps enough digits for a clock rate such as 1.0099.
func number(f float64) string { return strconv.FormatFloat(f, 'g', 6, 64) }

func percent(share float64) string { return number(100*share) + "%" }

// distinct returns the values in ascending order, without duplicates.
func distinct[T cmp.Ordered](values []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}
