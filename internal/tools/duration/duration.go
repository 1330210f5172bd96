// Package duration parses and formats durations as people type them.
package duration

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/quote"
)

// A unit is a multiple of a unit that [time.ParseDuration] knows.
type unit struct {
	symbol string
	times  time.Duration
}

var units = map[string]unit{
	"ns": {"ns", 1},
	"us": {"us", 1}, "µs": {"us", 1}, "μs": {"us", 1},
	"ms": {"ms", 1}, "msec": {"ms", 1}, "millisecond": {"ms", 1}, "milliseconds": {"ms", 1},
	"s": {"s", 1}, "sec": {"s", 1}, "secs": {"s", 1}, "second": {"s", 1}, "seconds": {"s", 1},
	"m": {"m", 1}, "min": {"m", 1}, "mins": {"m", 1}, "minute": {"m", 1}, "minutes": {"m", 1},
	"h": {"h", 1}, "hr": {"h", 1}, "hrs": {"h", 1}, "hour": {"h", 1}, "hours": {"h", 1},
	"d": {"h", 24}, "day": {"h", 24}, "days": {"h", 24},
	"w": {"h", 7 * 24}, "week": {"h", 7 * 24}, "weeks": {"h", 7 * 24},
}

// term matches one number and its unit.
var term = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)[\s\pZ]*(\pL+)[\s\pZ]*`)

var (
	errNotDuration = errors.New("is not a duration: use a number and a unit (ms, s, m, h, d or w), such as 90s, 1.5h or 7d")
	errTooLong     = errors.New("is too long: the limit is 292 years")
)

// Parse extends [time.ParseDuration] with days (24 hours), weeks, spelled-out units and
// spaces, as in "7d" and "1 hour 30 min". It rejects negative durations.
func Parse(text string) (time.Duration, error) {
	d, err := ParseSigned(text)
	if d < 0 {
		return 0, errors.New("is negative")
	}
	return d, err
}

// ParseOrOff is like [Parse], but returns 0 for "off".
func ParseOrOff(text string) (time.Duration, error) {
	if text == "off" {
		return 0, nil
	}
	return Parse(text)
}

// ParseSigned is like [Parse], but accepts negative durations.
func ParseSigned(text string) (time.Duration, error) {
	rest, sign := strings.TrimPrefix(text, "+"), time.Duration(1)
	if strings.HasPrefix(text, "-") {
		rest, sign = text[1:], -1
	}
	switch {
	case rest == "0":
		return 0, nil
	case isNumber(rest):
		return 0, fmt.Errorf("has no unit: write %[1]ss, %[1]sm, %[1]sh or %[1]sms", text)
	}
	var total time.Duration
	for {
		match := term.FindStringSubmatch(rest)
		if match == nil {
			return 0, errNotDuration
		}
		d, err := parseTerm(match[1], match[2])
		if err != nil {
			return 0, err
		}
		if total += d; total < 0 {
			return 0, errTooLong
		}
		if rest = rest[len(match[0]):]; rest == "" {
			return sign * total, nil
		}
	}
}

func parseTerm(number, unitName string) (time.Duration, error) {
	if unitName == "M" {
		return 0, errors.New("is ambiguous, because M can mean months: use m for minutes or d for days")
	}
	u, ok := units[strings.ToLower(unitName)]
	if !ok {
		return 0, errNotDuration
	}
	d, err := time.ParseDuration(number + u.symbol)
	if err != nil || d > math.MaxInt64/u.times {
		return 0, errTooLong
	}
	return d * u.times, nil
}

func isNumber(text string) bool {
	_, err := strconv.ParseUint(strings.Replace(text, ".", "", 1), 10, 64)
	return err == nil
}

// Format returns d as people type it, such as "2h" instead of "2h0m0s". It does not round.
func Format(d time.Duration) string { return quote.Duration(d) }

// Flag returns a value for [flag.FlagSet.Var] that parses into d. The default is d's current value.
func Flag(d *time.Duration) flag.Value { return &flagValue{d, Parse} }

// FlagOrOff is like [Flag], but uses [ParseOrOff].
func FlagOrOff(d *time.Duration) flag.Value { return &flagValue{d, ParseOrOff} }

type flagValue struct {
	value *time.Duration
	parse func(string) (time.Duration, error)
}

func (v *flagValue) String() string {
	if v.value == nil { // package flag compares each default with the zero value
		return time.Duration(0).String()
	}
	return v.value.String()
}

func (v *flagValue) Set(text string) error {
	d, err := v.parse(strings.TrimSpace(text))
	if err != nil {
		return fmt.Errorf("it %w", err)
	}
	*v.value = d
	return nil
}
