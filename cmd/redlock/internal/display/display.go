// Package display formats untrusted text and times for terminals and logs.
package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// Text returns s unchanged if it is printable, and as a quoted Go string otherwise, so that
// s cannot forge a line or send escape codes to a terminal. Text that already starts with a
// quote is quoted too, which keeps the two forms distinct.
func Text(s string) string {
	hidden := strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
	if hidden || !utf8.ValidString(s) || strings.HasPrefix(s, `"`) {
		return strconv.Quote(s)
	}
	return s
}

// Value quotes a rejected argument for an error message. It redacts the argument, because a
// misplaced node list may contain passwords.
func Value(s string) string { return strconv.Quote(nodelist.Redact(s)) }

// NotBefore formats the end of a wait. It rounds t up to a second, so that the wait is over at
// the time shown.
func NotBefore(t time.Time) string {
	return t.Add(time.Second - 1).Truncate(time.Second).Format(time.RFC3339)
}

// Duration formats d for display, rounding long durations more coarsely.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	case d < 2*day:
		return d.Round(time.Second).String()
	default:
		return fmt.Sprintf("%dd%dh", d/day, d%day/time.Hour)
	}
}
