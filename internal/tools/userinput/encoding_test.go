package userinput_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func encodeUTF16(order binary.AppendByteOrder, text string) string {
	var encoded []byte
	for _, code := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, code)
	}
	return string(encoded)
}

func TestEverySupportedEncodingGivesTheSameText(t *testing.T) {
	for _, want := range []string{"", "a", strings.Repeat("Zürich 🔒\n", 1000)} {
		for name, content := range map[string]string{
			"UTF-8":            want,
			"UTF-8 with a BOM": "\ufeff" + want,
			"UTF-16LE":         encodeUTF16(binary.LittleEndian, "\ufeff"+want),
			"UTF-16BE":         encodeUTF16(binary.BigEndian, "\ufeff"+want),
		} {
			got, err := readContent(t, content)
			require.NoError(t, err, name)
			assert.Equal(t, want, got, name)
		}
	}
}

func TestAnyOtherEncodingIsRejectedWithItsLine(t *testing.T) {
	const invalid, nul = "line 1 has an invalid character", "line 1 has a NUL byte"
	marked := encodeUTF16(binary.LittleEndian, "\ufeffhunter2")
	for name, test := range map[string]struct{ content, cause string }{
		"Latin-1":                 {content: "a\nhunter2\xe9\n", cause: "line 2 has an invalid character"},
		"Latin-1 after a BOM":     {content: "\ufeffhunter2\xe9", cause: invalid},
		"truncated UTF-8":         {content: "hunter2\xe2\x82", cause: invalid},
		"NUL":                     {content: "hunter2\x00", cause: nul},
		"UTF-16LE without a BOM":  {content: encodeUTF16(binary.LittleEndian, "hunter2"), cause: nul},
		"UTF-16BE without a BOM":  {content: encodeUTF16(binary.BigEndian, "hunter2"), cause: nul},
		"truncated UTF-16":        {content: marked + "x", cause: invalid},
		"lone high surrogate":     {content: marked + "\x3d\xd8x\x00", cause: invalid},
		"lone low surrogate":      {content: marked + "\x12\xdd", cause: invalid},
		"UTF-16 appended to text": {content: "a\n" + marked, cause: "line 2 has an invalid character"},
		"UTF-32LE":                {content: "\xff\xfe\x00\x00h\x00\x00\x00", cause: nul},
		"UTF-32BE":                {content: "\x00\x00\xfe\xff\x00\x00\x00h", cause: nul},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := readContent(t, test.content)
			require.ErrorContains(t, err, "("+test.cause+"): save it as UTF-8")
			assert.NotContains(t, err.Error(), "hunter2")
		})
	}
}
