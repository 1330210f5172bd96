package userinput

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// errNotText is wrapped by every error of decode.
var errNotText = errors.New("the file is neither valid UTF-8 nor valid UTF-16 with a byte order mark")

// decode converts UTF-8, or UTF-16 with a byte order mark, into UTF-8 without the leading mark.
// A NUL or an invalid character is an error, which has the line number but never quotes the
// content, because that may be a secret.
func decode(content []byte) (string, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil {
		return "", fmt.Errorf("%w (%w): save it as UTF-8", errNotText, err)
	}

	// The decoder reports no invalid input: it copies invalid UTF-8, and replaces invalid UTF-16
	// with U+FFFD. Both read as utf8.RuneError, which is an ordinary character only in valid UTF-8.
	isUTF8 := utf8.Valid(content)
	bad := bytes.IndexFunc(text, func(r rune) bool { return r == 0 || (r == utf8.RuneError && !isUTF8) })
	if bad < 0 {
		return string(text), nil
	}

	cause := "an invalid character"
	if text[bad] == 0 {
		cause = "a NUL byte"
	}
	line := 1 + bytes.Count(text[:bad], []byte("\n"))
	return "", fmt.Errorf("%w (line %d has %s): save it as UTF-8", errNotText, line, cause)
}
