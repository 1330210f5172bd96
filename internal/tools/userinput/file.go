// Package userinput reads the files and values that users give to the CLI, the chaos harness and the
// benchmark. It removes what editors and env files add, so that all three accept the same input.
package userinput

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode"
)

// MaxFileSize limits every configuration file. It is several times the size of a system's CA
// bundle, the largest file that a command has a reason to read.
const MaxFileSize = 1 << 20

// ReadConfig returns the text of a node list, a password, a certificate or a key. It is like
// [ReadFile], but also rejects invisible characters that would change the password, or make the
// PEM parser skip a certificate without an error.
func ReadConfig(name string) (string, error) {
	text, err := ReadFile(name, MaxFileSize)
	if errors.Is(err, errNotText) {
		return "", fmt.Errorf("%w, and as PEM if it is a certificate or key", err)
	}
	if err != nil {
		return "", err
	}

	for i, line := range strings.Split(text, "\n") {
		switch {
		case strings.ContainsRune(line, '\ufeff'):
			return "", fmt.Errorf("line %d has a stray byte order mark, which joining files can leave: remove it", i+1)
		case strings.Contains(line, "\u2d2d\u2d2d"): // the dashes of a PEM header in UTF-8, read as UTF-16
			return "", fmt.Errorf("line %d is UTF-8 in a UTF-16 file: save each part as UTF-8 before you join them", i+1)
		case strings.ContainsFunc(line, isStrayControl):
			return "", fmt.Errorf("line %d has a control character: remove it or, if the file has another encoding, save it as UTF-8", i+1)
		}
	}
	return text, nil
}

func isStrayControl(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }

// ReadFile returns the text of a file of at most limit bytes, a whole number of MiB. It accepts
// UTF-8, and UTF-16 with a byte order mark, and returns UTF-8 with LF line endings. Errors omit
// the name, which may be a secret that was given in place of a path.
func ReadFile(name string, limit int64) (string, error) {
	content, err := readAtMost(name, limit+1)
	if pathErr := (*fs.PathError)(nil); errors.As(err, &pathErr) {
		err = pathErr.Err
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the file: %w", err)
	}
	if int64(len(content)) > limit {
		return "", fmt.Errorf("the file is larger than the limit of %d MiB", limit>>20)
	}

	text, err := decode(content)
	if err != nil {
		return "", err
	}
	text = strings.TrimSuffix(text, "\x1a") // the end-of-file mark that Windows' copy appends
	return lineEndings.Replace(text), nil
}

var lineEndings = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

func readAtMost(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, limit))
}
