// Package charset converts the files that users give to the commands into UTF-8.
//
// The library must not import this package, because programs that import the library must not link
// golang.org/x/text.
package charset

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is wrapped by every error of [Decode].
var ErrNotText = errors.New("the file is neither valid UTF-8 nor valid UTF-16 with a byte order mark")

// Decode converts UTF-8, or UTF-16 with a byte order mark, into UTF-8 without the leading mark.
// At the first NUL or invalid character, it returns the preceding text and an error with the line
// number. The error never quotes the content, which may be a secret.
func Decode(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return nil, fmt.Errorf("%w (%w): save it as UTF-8", ErrNotText, err)
	}

	// The decoder reports no invalid input: it copies invalid UTF-8, and replaces invalid UTF-16
	// with U+FFFD. Both read as utf8.RuneError, which is an ordinary character only in valid UTF-8.
	isUTF8 := utf8.Valid(content)
	end := bytes.IndexFunc(text, func(r rune) bool { return r == 0 || (r == utf8.RuneError && !isUTF8) })
	if end < 0 {
		return text, nil
	}

	cause := "an invalid character"
	if text[end] == 0 {
		cause = "a NUL byte"
	}
	line := 1 + bytes.Count(text[:end], []byte("\n"))
	return text[:end], fmt.Errorf("%w (line %d has %s): save it as UTF-8", ErrNotText, line, cause)
}
