package input

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"unicode/utf16"
)

// MaxFileSize limits every configuration file. It is several times the size of a system's CA
// bundle, the largest file that the command has a reason to read.
const MaxFileSize = 1 << 20

// ReadFile returns the text of a file of at most limit bytes, a whole number of MiB. It accepts
// UTF-8 and UTF-16 with any line endings, and returns UTF-8 with LF line endings and no byte
// order mark. Errors omit the name, which may be a secret that was given in place of a path.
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
	text := decode(content)
	if strings.ContainsRune(text, 0) {
		return "", errors.New("the file is not text: save it as UTF-8")
	}
	text = strings.TrimSuffix(strings.TrimPrefix(text, "\ufeff"), "\x1a") // the DOS end-of-file mark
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

// decode recognizes UTF-16 by its byte order mark, or by the zero byte of a first character
// that is ASCII. It returns all other content unchanged.
func decode(content []byte) string {
	var order binary.ByteOrder
	switch {
	case len(content) == 0 || len(content)%2 != 0:
		return string(content)
	case bytes.HasPrefix(content, []byte{0xff, 0xfe}), content[1] == 0:
		order = binary.LittleEndian
	case bytes.HasPrefix(content, []byte{0xfe, 0xff}), content[0] == 0:
		order = binary.BigEndian
	default:
		return string(content)
	}
	codes := make([]uint16, len(content)/2)
	for i := range codes {
		codes[i] = order.Uint16(content[2*i:])
	}
	return string(utf16.Decode(codes))
}

// IsTerminal reports whether r is a character device, rather than a file or a pipe.
func IsTerminal(r io.Reader) bool {
	f, ok := r.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}
