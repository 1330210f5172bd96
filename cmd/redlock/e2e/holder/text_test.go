package holder_test

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// hostile is a text that could corrupt terminal output. It has a forged line, a tab, C0 and C1
// escapes, DEL, a bidirectional override and an unprintable character that JSON encodes as a
// surrogate pair.
const hostile = "a\nFORGED\tb\x1b[2J\u009b\x7f\u202e\U000e0001z"

func assertPlainText(t *testing.T, output string) {
	t.Helper()
	assert.True(t, utf8.ValidString(output), "%q", output)
	assert.False(t, strings.ContainsFunc(output, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }), "%q", output)
	assert.NotContains(t, output, "\nFORGED")
}

func TestInspectQuotesNamesOwnersAndWaiters(t *testing.T) {
	f := newFleet(t, 1)
	value := strings.Repeat("a", 40) + "/" + hostile
	for _, lock := range []string{hostile, "\xff"} {
		f.putKey("p:"+lock, value, time.Hour)
		_, err := f.servers[0].Do("ZADD", "p:"+lock+" (waiting)", "1", "channel 1000 "+value)
		require.NoError(t, err)
	}
	f.putKey("p:foreign", hostile+"\xff", time.Hour)

	_, out, _ := f.run("inspect", "-all")
	assertPlainText(t, out)
	assert.Equal(t, 4, strings.Count(out, "\n"))
	assert.Equal(t, 5, strings.Count(out, strconv.Quote(hostile)), "one name, two holders and two waiters")

	_, out, _ = f.run("inspect", "-json", hostile)
	assertPlainText(t, out)
	type lock struct{ Name, Value, Holder, Next string }
	var seen struct{ Locks []lock }
	require.NoError(t, json.Unmarshal([]byte(out), &seen))
	assert.Equal(t, []lock{{hostile, value, strconv.Quote(hostile), strconv.Quote(hostile)}}, seen.Locks)
}

func TestUnlockQuotesTextInItsMessagesLogAndJSON(t *testing.T) {
	f := newFleet(t, 1)
	value := strings.Repeat("a", 40) + "/" + hostile
	for _, format := range []string{"text", "json"} {
		f.putKey(hostile, value, time.Hour)
		cmd := f.command("unlock", hostile, "-token", value, "-owner", hostile, "-yes", "-reason", hostile, "-json",
			"-even-if-alive", "-delay", "1ms", "-log", format, "-metrics-file", t.TempDir()+"/missing/"+hostile)
		var errs strings.Builder
		cmd.Stderr = &errs
		out, err := cmd.Output()
		require.NoError(t, err, errs.String())
		assertPlainText(t, string(out)+errs.String())
		assert.Contains(t, errs.String(), "cannot update -metrics-file")
		type result struct{ Name, Value, By, Reason string }
		var seen result
		require.NoError(t, json.Unmarshal(out, &seen))
		assert.Equal(t, result{hostile, value, hostile, hostile}, seen)
	}

	f.put(value, time.Hour)
	for token, want := range map[string]int{hostile: 64, value + "x": 0} {
		status, out, errs := f.unlock(token)
		assert.Equal(t, want, status)
		assert.Contains(t, errs, "FORGED")
		assertPlainText(t, out+errs)
	}
}

func TestTheSuggestedCommandWorksInBash(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	f := newFleet(t, 1)
	for _, c := range []struct{ prefix, name, owner string }{
		{"p:", `it's $HOME \ "größe" *`, "server-1:812"},
		{"it's\u202e:", hostile + "\xff'\\n\n", hostile},
		{"p:", "-yes", "server-1:812 (finished)"},
		{"", " -yes", "server-1:812"},
	} {
		f.putKey(c.prefix+c.name, strings.Repeat("a", 40)+"/"+c.owner, time.Hour)
		status, _, errs := f.run("unlock", "-prefix", c.prefix, "--", c.name)
		require.Equal(t, 64, status)
		assertPlainText(t, errs)

		suggested := errs[strings.LastIndex(errs, "\nredlock unlock "):]
		words, err := exec.Command("bash", "-c", `redlock() { printf '%s\0' "$@"; }`+suggested).Output()
		require.NoError(t, err)
		args := strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
		cmd := f.command(slices.Insert(args, 1, "-yes", "-reason", "a test", "-even-if-alive", "-delay", "1ms")...)
		cmd.Env = append(cmd.Env, "REDLOCK_PREFIX=wrong:")
		said, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", said)
		keys, err := f.servers[0].Dbsize()
		require.NoError(t, err)
		require.Zero(t, keys, suggested)
	}
}
