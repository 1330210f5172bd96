// Package words writes numbers, times and names for people.
package words

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/table"
)

// Quoted returns a lock's name for people: in quotes, in one line, not longer
// than fits a line. Names may have any bytes.
func Quoted(name string) string {
	return `"` + Shortened(Clean(name), 40) + `"`
}

// Shortened returns s with at most limit characters.
func Shortened(s string, limit int) string {
	r := []rune(s)
	if len(r) <= limit {
		return s
	}
	return string(r[:limit-3]) + "..."
}

// Clean returns s as text that can be drawn in one line: no broken encoding, no
// control characters.
func Clean(s string) string { return table.Clean(s) }

// Short returns the part of a token that people compare.
func Short(token string) string {
	head, _, _ := strings.Cut(token, "/")
	return Clean(head[:min(8, len(head))])
}

// Listed returns "a", "a and b", "a, b and c".
func Listed(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// Numbers returns "1", "1 and 2", "1-5".
func Numbers(n []int) string {
	if len(n) > 2 && n[len(n)-1]-n[0] == len(n)-1 {
		return fmt.Sprintf("%d-%d", n[0], n[len(n)-1])
	}
	words := make([]string, len(n))
	for i := range n {
		words[i] = strconv.Itoa(n[i])
	}
	return Listed(words)
}

// Plural returns "1 grant", "2 grants".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Thousands(n) + " " + noun + "s"
}

// Thousands returns n as people write it: 12,345.
func Thousands(n int) string {
	s := strconv.Itoa(n)
	sign := ""
	if n < 0 {
		sign, s = "-", s[1:]
	}
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return sign + s
}

// Length returns a duration with three digits and the unit that suits it.
func Length(d time.Duration) string {
	switch a := d.Abs(); {
	case a < time.Microsecond:
		return fmt.Sprintf("%d ns", d)
	case a < time.Millisecond:
		return Digits(float64(d)/1e3) + " µs"
	case a < time.Second:
		return Digits(float64(d)/1e6) + " ms"
	case a < 10*time.Minute:
		return Digits(d.Seconds()) + " s"
	case a < 10*time.Hour:
		return Digits(d.Minutes()) + " min"
	}
	return Digits(d.Hours()) + " h"
}

// Digits returns f with three significant digits, without zeros that say
// nothing.
func Digits(f float64) string {
	if math.Abs(f) >= 1000 && math.Abs(f) < 1e15 {
		return Thousands(int(math.Round(f)))
	}
	places := 0
	for a := math.Abs(f); a < 100 && places < 2; a *= 10 {
		places++
	}
	s := strconv.FormatFloat(f, 'f', places, 64)
	if strings.Contains(s, ".") {
		s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	}
	return s
}

// Instant returns a moment of the run, to the microsecond at most.
func Instant(at time.Duration) string {
	s := strconv.FormatFloat(at.Seconds(), 'f', 6, 64)
	s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	return s + " s"
}

// About returns a moment of a run of that length as one says it in a sentence.
func About(at, run time.Duration) string {
	if run > 100*time.Millisecond {
		at = at.Round(time.Millisecond)
	}
	return Instant(at)
}

// Signed returns a clock's offset: "+20 s".
func Signed(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d > 0:
		return "+" + Length(d)
	}
	return Length(d)
}
