package holder

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
)

// printJSON writes document with every unprintable character escaped. By itself, encoding/json
// leaves DEL, C1 controls and bidirectional overrides raw.
func printJSON(out io.Writer, document any) error {
	var encoded, escaped strings.Builder
	e := json.NewEncoder(&encoded)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(document); err != nil {
		return err
	}
	for _, r := range encoded.String() {
		if r == '\n' || unicode.IsPrint(r) { // a raw newline can only be indentation
			escaped.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		}
	}
	_, err := io.WriteString(out, escaped.String())
	return err
}

// shellWord quotes s as one bash word that contains only printable characters.
func shellWord(s string) string {
	if utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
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

// nodeError makes an error that may contain server text safe to print, and adds the fix. It
// keeps the exit status.
func nodeError(err error) error {
	if err == nil {
		return nil
	}
	code, text := exit.CodeOf(err), display.Text(err.Error())
	switch code {
	case exit.NoQuorum:
		text += "; check the nodes with redlock doctor"
	case exit.NoRights:
		text += "; check the credentials and the user's ACL"
	}
	return &exit.Error{Code: code, Err: errors.New(text)}
}
