package input

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// The prefix and the name form the Redis key. They are checked and never cleaned: a client
// that did not clean them in the same way would use a different lock.

// CheckName rejects a lock name with characters that were probably added by accident.
func CheckName(name string) error {
	first, _ := utf8.DecodeRuneInString(name)
	last, _ := utf8.DecodeLastRuneInString(name)
	switch {
	case strings.ContainsRune(name, '\r'):
		return strayError("contains", '\r')
	case userinput.IsInvisible(first):
		return strayError("starts with", first)
	case userinput.IsInvisible(last):
		return strayError("ends with", last)
	case userinput.IsQuoted(name):
		return errors.New("includes its quotes, which would select a different lock: remove them")
	}
	return nil
}

// CheckPrefix is like [CheckName], but also rejects control characters and comments.
func CheckPrefix(prefix string) error {
	for _, r := range prefix {
		if unicode.IsControl(r) {
			return strayError("contains", r)
		}
	}
	if trailingComment.MatchString(prefix) {
		return errors.New("includes a comment, which would select a different lock: move the comment to its own line")
	}
	return CheckName(prefix)
}

var characterNames = map[rune]string{
	'\r': "a carriage return", '\n': "a newline", '\t': "a tab", ' ': "a space",
	'\u00a0': "a no-break space", '\u200b': "a zero-width space", '\ufeff': "a byte order mark",
}

func strayError(where string, r rune) error {
	name, known := characterNames[r]
	if !known {
		name = "an invisible character"
	}
	fix := "remove it"
	if r == '\r' {
		fix = "save the file that sets it with LF line endings"
	}
	return fmt.Errorf("%s %s (%U), which would select a different lock: %s", where, name, r, fix)
}
