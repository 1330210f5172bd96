package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// A Unit is the unit of a measured quantity.
type Unit string

// The supported units.
const (
	Number  Unit = ""   // a count, for example of commands or keys
	Rate    Unit = "/s" // events per second
	Time    Unit = "us" // microseconds
	Bytes   Unit = "B"
	Ratio   Unit = "x" // one quantity divided by another
	Percent Unit = "%"
	Nines   Unit = "part" // a fraction close to 1, such as an availability
)

// Format formats v with the precision and suffix of its unit.
func (u Unit) Format(v float64) string {
	switch u {
	case Time:
		return formatTime(v)
	case Ratio:
		return significant(v, 3) + "x"
	case Percent:
		return significant(v, 3) + " %"
	case Nines:
		return formatNines(v)
	case Bytes:
		return significant(v, 4) + " B"
	default:
		if v == math.Trunc(v) {
			return thousands(strconv.FormatFloat(v, 'f', 0, 64))
		}
		return significant(v, 4)
	}
}

// formatTime formats a number of microseconds in a unit that suits its magnitude.
func formatTime(us float64) string {
	const minute = 60e6
	switch {
	case us >= 48*60*minute:
		return significant(us/(24*60*minute), 3) + " days"
	case us >= 120*minute:
		return significant(us/(60*minute), 3) + " h"
	case us >= 2*minute:
		return significant(us/minute, 3) + " min"
	case us >= 1e6:
		return significant(us/1e6, 3) + " s"
	case us >= 1e3:
		return significant(us/1e3, 3) + " ms"
	default:
		return significant(us, 3) + " us"
	}
}

// formatNines formats a fraction as a percentage with at least two digits after the leading nines.
func formatNines(v float64) string {
	if v >= 1 {
		return "100 %"
	}
	// The slack keeps a floating-point error from adding a digit to a value such as 0.999.
	const slack = 1e-3
	digits := int(math.Ceil(-math.Log10(1-v)-slack)) - 1
	return strconv.FormatFloat(math.Round(v*math.Pow10(digits+3))/math.Pow10(digits+1), 'f', max(digits+1, 0), 64) + " %"
}

// significant formats v with n significant digits, or more if its integer part is longer.
func significant(v float64, n int) string {
	if v == 0 || math.IsInf(v, 0) || math.IsNaN(v) {
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	whole := int(math.Floor(math.Log10(math.Abs(v)))) + 1
	return thousands(strconv.FormatFloat(v, 'f', max(n-whole, 0), 64))
}

// thousands inserts thousands separators into a formatted number.
func thousands(s string) string {
	sign, s := s[:len(s)-len(strings.TrimPrefix(s, "-"))], strings.TrimPrefix(s, "-")
	whole, rest, _ := strings.Cut(s, ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if rest != "" {
		whole = fmt.Sprint(whole, ".", rest)
	}
	return sign + whole
}
