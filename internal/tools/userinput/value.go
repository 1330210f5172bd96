package userinput

import (
	"strings"
	"unicode"
)

// Clean removes white space, invisible characters and one pair of quotes from around a value.
func Clean(value string) string {
	value = strings.TrimFunc(value, IsInvisible)
	if IsQuoted(value) {
		return strings.TrimFunc(value[1:len(value)-1], IsInvisible)
	}
	return value
}

// IsQuoted reports whether s is enclosed in a pair of single or double quotes.
func IsQuoted(s string) bool {
	return len(s) >= 2 && s[0] == s[len(s)-1] && (s[0] == '"' || s[0] == '\'')
}

// IsInvisible reports whether r is white space or a format character, such as a byte order
// mark or a zero-width space.
func IsInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
