// Package humanize formats numbers, durations, names and tables for human-readable output.
package humanize

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/quote"
)

// Quoted returns a lock's name in quotes, on one line and cut to 40 characters. The name may
// contain any bytes.
func Quoted(name string) string {
	return `"` + Shortened(Clean(name), 40) + `"`
}

// Shortened truncates s to at most limit characters, ending in "..." if it was cut.
func Shortened(s string, limit int) string {
	r := []rune(s)
	if len(r) <= limit {
		return s
	}
	return string(r[:limit-3]) + "..."
}

// Clean returns s as one printable line, replacing control characters and invalid UTF-8.
func Clean(s string) string { return quote.Clean(s) }

// Short abbreviates a lock token to at most 8 bytes of the part before its first slash.
func Short(token string) string {
	head, _, _ := strings.Cut(token, "/")
	return Clean(head[:min(8, len(head))])
}

// Listed joins words as an English list: "a", "a and b", or "a, b and c".
func Listed(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}

// Numbers formats ascending numbers as a list or a range: "1", "1 and 2", or "1-5".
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

// Numbered formats distinct numbers in any order with their noun: "node 3", or "nodes 1 and 2".
func Numbered(noun string, numbers []int) string {
	if len(numbers) != 1 {
		noun += "s"
	}
	return noun + " " + Numbers(slices.Sorted(slices.Values(numbers)))
}

// Plural formats a count and its noun: "1 grant" or "2 grants".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return Thousands(n) + " " + noun + "s"
}

// Thousands formats n with thousands separators: "12,345".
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

// Length formats a duration with three significant digits and a suitable unit.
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

// Digits formats f with about three significant digits and no trailing zeros after the point.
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

// Instant formats a time since the start of a run in seconds, with up to six decimals.
func Instant(at time.Duration) string {
	s := strconv.FormatFloat(at.Seconds(), 'f', 6, 64)
	s = strings.TrimRight(strings.TrimRight(s, "0"), ".")
	return s + " s"
}

// About is like Instant, but rounds to milliseconds if the run is longer than 100 ms.
func About(at, run time.Duration) string {
	if run > 100*time.Millisecond {
		at = at.Round(time.Millisecond)
	}
	return Instant(at)
}

// Signed formats a clock offset with its sign: "+20 s".
func Signed(d time.Duration) string {
	switch {
	case d == 0:
		return "0"
	case d > 0:
		return "+" + Length(d)
	}
	return Length(d)
}
