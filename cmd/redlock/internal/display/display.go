// Package display formats untrusted text and times for terminals and logs.
package display

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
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

// credentials matches a URL's user and password. It is greedy, because a malformed password may
// contain any character.
var credentials = regexp.MustCompile(`(?s)(\w+://).*@|[^\s:]*:.*@`)

// Redact hides anything in s that looks like the credentials of a URL.
func Redact(s string) string { return credentials.ReplaceAllString(s, "$1***@") }

// Value quotes a rejected argument for an error message. It redacts the argument, because a
// misplaced node list may contain passwords.
func Value(s string) string { return strconv.Quote(Redact(s)) }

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
