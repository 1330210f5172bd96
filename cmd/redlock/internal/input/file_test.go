package input_test

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
)

func readContent(t *testing.T, content string) (string, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return input.ReadFile(name, input.MaxFileSize)
}

func encodeUTF16(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, code := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, code)
	}
	return string(encoded)
}

func TestEveryEncodingAndLineEndingGivesTheSameText(t *testing.T) {
	const want = "a:6379 # Zürich 🔒\nb:6379\n"
	for _, ending := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
		for _, mark := range []string{"", "\ufeff"} {
			text := mark + strings.ReplaceAll(want, "\n", ending)
			for _, content := range []string{text, text + "\x1a", encodeUTF16(binary.LittleEndian, text), encodeUTF16(binary.BigEndian, text)} {
				got, err := readContent(t, content)
				require.NoError(t, err, "%q", content)
				assert.Equal(t, want, got, "%q", content)
			}
		}
	}
}

func TestBinaryFilesAreRejected(t *testing.T) {
	for _, content := range []string{"\x7fELF\x00\x00", "a\x00\x00\x00", "a\x00b"} {
		_, err := readContent(t, content)
		assert.ErrorContains(t, err, "save it as UTF-8", "%q", content)
	}
}

func TestReadingStopsAtTheSizeLimit(t *testing.T) {
	largest := strings.Repeat("#", input.MaxFileSize)
	_, err := readContent(t, largest)
	require.NoError(t, err)
	_, err = readContent(t, largest+"#")
	require.ErrorContains(t, err, "limit of 1 MiB")
	if runtime.GOOS != "windows" {
		_, err = input.ReadFile("/dev/zero", input.MaxFileSize)
		require.ErrorContains(t, err, "limit of 1 MiB")
	}
}

func TestErrorsOmitTheFileName(t *testing.T) {
	_, err := input.ReadFile("hunter2", input.MaxFileSize)
	require.ErrorIs(t, err, fs.ErrNotExist)
	assert.NotContains(t, err.Error(), "hunter2")
}
