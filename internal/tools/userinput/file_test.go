package userinput_test

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/tools/userinput"
)

func writeContent(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func readContent(t *testing.T, content string) (string, error) {
	t.Helper()
	return userinput.ReadConfig(writeContent(t, content))
}

func TestEveryEncodingAndLineEndingGivesTheSameText(t *testing.T) {
	const want = "a:6379\t# Zürich 🔒\nb:6379\n"
	for _, ending := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
		text := strings.ReplaceAll(want, "\n", ending)
		marked := "\ufeff" + text
		for _, content := range []string{text, text + "\x1a", marked, encodeUTF16(binary.LittleEndian, marked), encodeUTF16(binary.BigEndian, marked)} {
			got, err := readContent(t, content)
			require.NoError(t, err, "%q", content)
			assert.Equal(t, want, got, "%q", content)
		}
	}
}

func TestAFileThatCouldBeMisreadIsRejected(t *testing.T) {
	marked := encodeUTF16(binary.LittleEndian, "\ufeffhunter2\r\n")
	for name, test := range map[string]struct{ content, want string }{
		"DER":                      {content: "0\x82\x01\x7f", want: "as PEM if it is a certificate or key"},
		"UTF-16 without NUL bytes": {content: encodeUTF16(binary.LittleEndian, "пароль"), want: "line 1 has a control character"},
		"two UTF-8 files":          {content: "\ufeffhunter2\r\n\ufeffhunter2\r\n", want: "line 2 has a stray byte order mark"},
		"two UTF-16 files":         {content: marked + marked, want: "line 2 has a stray byte order mark"},
		"UTF-8 after UTF-16":       {content: marked + "-----BEGIN CERTIFICATE-----\n", want: "line 2 is UTF-8 in a UTF-16 file"},
		"two marks":                {content: "\ufeff\ufeffhunter2", want: "line 1 has a stray byte order mark"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := readContent(t, test.content)
			require.ErrorContains(t, err, test.want)
			assert.NotContains(t, err.Error(), "hunter2")
		})
	}
}

func TestReadFileKeepsTheCharactersThatAMetricLabelCanHave(t *testing.T) {
	const want = "up{lock=\"a\x1b\ufeff\ufffdb\"} 1\n"
	got, err := userinput.ReadFile(writeContent(t, want), userinput.MaxFileSize)
	require.NoError(t, err)
	assert.Equal(t, want, got)
}

func TestReadingStopsAtTheSizeLimit(t *testing.T) {
	largest := strings.Repeat("#", userinput.MaxFileSize)
	_, err := readContent(t, largest)
	require.NoError(t, err)
	_, err = readContent(t, largest+"#")
	require.ErrorContains(t, err, "limit of 1 MiB")
	if runtime.GOOS != "windows" {
		_, err = userinput.ReadFile("/dev/zero", userinput.MaxFileSize)
		require.ErrorContains(t, err, "limit of 1 MiB")
	}
}

func TestErrorsOmitTheFileName(t *testing.T) {
	_, err := userinput.ReadFile("hunter2", userinput.MaxFileSize)
	require.ErrorIs(t, err, fs.ErrNotExist)
	assert.NotContains(t, err.Error(), "hunter2")
}
