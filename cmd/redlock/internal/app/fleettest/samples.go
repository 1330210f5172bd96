package fleettest

import (
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

// Records in the older format, which has no expiry.
var (
	OldPeriodRecord = strings.Repeat("a", 40) + "/done web [period 2025-06-28] 2025-06-28T01:00:00Z"
	OldKeepRecord   = strings.Repeat("b", 40) + "/done web 2025-06-28T01:00:00Z"
)

// KeepRecord returns a -keep record with the given expiry.
func KeepRecord(expiry time.Time) string {
	return strings.Repeat("c", 40) + "/done web [expires " + expiry.UTC().Format(time.RFC3339) + "] 2025-06-28T01:00:00Z"
}

// Hostile is a text that could corrupt terminal output. It has a forged line, a tab, C0 and C1
// escapes, DEL, a bidirectional override and an unprintable character that JSON encodes as a
// surrogate pair.
const Hostile = "a\nFORGED\tb\x1b[2J\u009b\x7f\u202e\U000e0001z"

// AssertPlainText checks that output has only printable text, and no line that [Hostile] has forged.
func AssertPlainText(t *testing.T, output string) {
	t.Helper()
	isHidden := func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }
	assert.True(t, utf8.ValidString(output), "%q", output)
	assert.False(t, strings.ContainsFunc(output, isHidden), "%q", output)
	assert.NotContains(t, output, "\nFORGED")
}
