package redlock

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/quorumlock/redlock/node"
)

// How much is shown of what others wrote: a value on a node, an error of a server.
const (
	maxShownValue = 80
	maxShownError = 400
)

// A foreignValue is what a node holds for somebody else; the zero foreignValue stands
// for none, or one that is not known.
type foreignValue struct {
	value string // any bytes; may be empty
	known bool
}

// owner returns the owner in a value that another client of this package wrote, fit to
// be shown, and "" for other values.
func (f foreignValue) owner() string {
	if !f.isOurs() {
		return ""
	}
	return plain(f.value[2*tokenBytes+1:], MaxOwner+1+len(node.MarkSuffix))
}

// resemblesMark reports whether owner is stored with an extra space at its end.
func resemblesMark(owner string) bool {
	return strings.HasSuffix(strings.TrimRight(owner, " "), node.MarkSuffix)
}

// String shows the owner or, if the value has none, its beginning.
func (f foreignValue) String() string {
	if owner := f.owner(); owner != "" {
		return owner
	}
	return "value " + quoted(f.value, maxShownValue)
}

// plain returns s if it is printable text of at most limit bytes, or else its beginning
// in quotes: nobody can forge a line of a log with what they write to a node.
func plain(s string, limit int) string {
	if len(s) <= limit && printable(s) {
		return s
	}
	return quoted(s, limit)
}

// quoted returns the first limit bytes of s or fewer in quotes, never a part of a rune.
func quoted(s string, limit int) string {
	short := prefix(s, limit)
	if short == s {
		return strconv.Quote(s)
	}
	return fmt.Sprintf("%s... (%d bytes)", strconv.Quote(short), len(s))
}

// prefix returns the first limit bytes of s, less what would be a part of a rune.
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

// isOurs reports whether a client of this package wrote the value: token, slash, owner.
func (f foreignValue) isOurs() bool {
	return len(f.value) > 2*tokenBytes && f.value[2*tokenBytes] == '/' && strings.Trim(f.value[:2*tokenBytes], "0123456789abcdef") == ""
}
