// Package quote makes untrusted text safe to put in errors and logs. Lock names, stored
// values and server errors can be long and can contain any bytes. It also formats durations for messages.
package quote

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits, in bytes, on the text that is shown.
const (
	MaxValue = 80  // a lock name or a stored value
	MaxError = 400 // a node's error
)

// Printable reports whether s is valid UTF-8 without control characters.
func Printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Clean returns s as one printable line. White space becomes a space, and control characters and
// invalid UTF-8 become a question mark.
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == unicode.ReplacementChar:
			return '?'
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '?'
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
}

// IfNeeded returns s if it is printable and at most limit bytes long, and Always(s, limit)
// otherwise.
func IfNeeded(s string, limit int) string {
	if len(s) <= limit && Printable(s) {
		return s
	}
	return Always(s, limit)
}

// Always quotes the first limit bytes of s. If it truncates s, it appends the full length.
func Always(s string, limit int) string {
	short := prefix(s, limit)
	if short == s {
		return strconv.Quote(s)
	}
	return fmt.Sprintf("%q... (%d bytes)", short, len(s))
}

// Name quotes a lock name. If it truncates the name, it appends the full length.
func Name(name string) string {
	if short := Shorten(name); short != name {
		return fmt.Sprintf("%q (%d bytes)", short, len(name))
	}
	return strconv.Quote(name)
}

// Shorten truncates a lock name to MaxValue bytes and an ellipsis, without quoting it.
func Shorten(name string) string {
	if len(name) <= MaxValue {
		return name
	}
	return prefix(name, MaxValue) + "..."
}

// ShellWord quotes s as one bash word that contains only printable characters.
func ShellWord(s string) string {
	if Printable(s) {
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	var word strings.Builder
	for _, b := range []byte(s) {
		// Escaping bytes rather than runes makes the word independent of the shell's locale.
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			fmt.Fprintf(&word, `\x%02x`, b)
		} else {
			word.WriteByte(b)
		}
	}
	return "$'" + word.String() + "'"
}

// Duration returns d as people type it, such as "2h" instead of "2h0m0s". It does not round.
func Duration(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// prefix returns at most limit bytes of s, without splitting a rune.
func prefix(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	end := limit
	for end > limit-utf8.UTFMax && end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}
