package input

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/tools/duration"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// Verbatim returns a flag that stores its last value unchanged, if the check function accepts it.
// If that function is nil, every value is accepted.
func Verbatim(to *string, check func(string) error, s Spec) *Flag {
	s.Default = cmp.Or(s.Default, *to)
	f := Repeated(s, func(from Source, values []string) error {
		value := values[len(values)-1]
		if check != nil {
			if err := check(value); err != nil {
				return from.Errorf("%s %w", display.Value(value), err)
			}
		}
		*to = value
		return nil
	})
	f.verbatim = true
	return f
}

// String returns a flag that stores its last value, cleaned with [Clean].
func String(to *string, s Spec) *Flag {
	s.Default = cmp.Or(s.Default, *to)
	return Repeated(s, func(_ Source, values []string) error {
		*to = userinput.Clean(values[len(values)-1])
		return nil
	})
}

// Single is like [String], but rejects values that differ. Use it for a flag that users might
// repeat, expecting the command to act on every value.
func Single(to *string, s Spec) *Flag {
	return Repeated(s, func(from Source, values []string) error {
		*to = userinput.Clean(values[0])
		for _, value := range values[1:] {
			if userinput.Clean(value) != *to {
				return from.Errorf("got both %s and %s: run one command for each value", display.Value(*to), display.Value(userinput.Clean(value)))
			}
		}
		return nil
	})
}

// trailingComment matches a comment that systemd and docker --env-file leave in a value.
var trailingComment = regexp.MustCompile(`\s#.*`)

// Var returns a flag that passes its value through [Clean] and the parse function, and stores the
// result. A parse error is printed after the value, so it should read like "has no unit".
func Var[T any](to *T, parse func(string) (T, error), s Spec) *Flag {
	return Repeated(s, func(from Source, values []string) error {
		for _, value := range values {
			text := userinput.Clean(trailingComment.ReplaceAllString(value, ""))
			parsed, err := parse(text)
			if err != nil {
				return from.Errorf("%s %w", display.Value(text), err)
			}
			*to = parsed
		}
		return nil
	})
}

// Duration returns a flag for a duration that is not negative. See [duration.Parse].
func Duration(to *time.Duration, s Spec) *Flag {
	if s.Default == "" && *to != 0 {
		s.Default = duration.Format(*to)
	}
	return Var(to, duration.Parse, s)
}

// Bool returns a flag that takes no value.
func Bool(to *bool, s Spec) *Flag {
	f := Var(to, parseBool, s)
	f.isSwitch = true
	return f
}

func parseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "1", "t", "true", "y", "yes", "on":
		return true, nil
	case "0", "f", "false", "n", "no", "off":
		return false, nil
	default:
		return false, errors.New("is not a boolean: use true or false")
	}
}

// Int returns a flag for an integer in the range [least, most].
func Int(to *int, least, most int, s Spec) *Flag {
	s.Default = cmp.Or(s.Default, strconv.Itoa(*to))
	return Var(to, func(text string) (int, error) {
		n, err := strconv.ParseInt(text, 0, 0)
		if err != nil || int(n) < least || int(n) > most {
			return 0, fmt.Errorf("is not an integer from %d to %d", least, most)
		}
		return int(n), nil
	}, s)
}

// Choice returns a flag for one of several lowercase words. An empty value selects the first,
// which is also the default.
func Choice[T ~string](to *T, choices []T, s Spec) *Flag {
	*to, s.Default = choices[0], string(choices[0])
	return Var(to, func(text string) (T, error) {
		choice := cmp.Or(T(strings.ToLower(text)), choices[0])
		if !slices.Contains(choices, choice) {
			return "", fmt.Errorf("is not one of %q", choices)
		}
		return choice, nil
	}, s)
}
