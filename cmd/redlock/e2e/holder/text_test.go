package holder_test

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

func TestInspectQuotesNamesOwnersAndWaiters(t *testing.T) {
	f := newFleet(t, 1)
	value := strings.Repeat("a", 40) + "/" + fleettest.Hostile
	for _, lock := range []string{fleettest.Hostile, "\xff"} {
		f.putKey("p:"+lock, value, time.Hour)
		_, err := f.servers[0].Do("ZADD", "p:"+lock+" (waiting)", "1", "channel 1000 "+value)
		require.NoError(t, err)
	}
	f.putKey("p:foreign", fleettest.Hostile+"\xff", time.Hour)

	_, out, _ := f.run("inspect", "-all")
	fleettest.AssertPlainText(t, out)
	assert.Equal(t, 4, strings.Count(out, "\n"))
	assert.Equal(t, 5, strings.Count(out, strconv.Quote(fleettest.Hostile)), "one name, two holders and two waiters")

	_, out, _ = f.run("inspect", "-json", fleettest.Hostile)
	fleettest.AssertPlainText(t, out)
	type lock struct{ Name, Value, Holder, Next string }
	var seen struct{ Locks []lock }
	require.NoError(t, json.Unmarshal([]byte(out), &seen))
	assert.Equal(t, []lock{{fleettest.Hostile, value, strconv.Quote(fleettest.Hostile), strconv.Quote(fleettest.Hostile)}}, seen.Locks)
}

func TestUnlockQuotesTextInItsMessagesLogAndJSON(t *testing.T) {
	f := newFleet(t, 1)
	value := strings.Repeat("a", 40) + "/" + fleettest.Hostile
	for _, format := range []string{"text", "json"} {
		f.putKey(fleettest.Hostile, value, time.Hour)
		cmd := f.command("unlock", fleettest.Hostile, "-token", value, "-owner", fleettest.Hostile, "-yes", "-reason", fleettest.Hostile, "-json",
			"-even-if-alive", "-delay", "1ms", "-log", format, "-metrics-file", t.TempDir()+"/missing/"+fleettest.Hostile)
		var errs strings.Builder
		cmd.Stderr = &errs
		out, err := cmd.Output()
		require.NoError(t, err, errs.String())
		fleettest.AssertPlainText(t, string(out)+errs.String())
		assert.Contains(t, errs.String(), "cannot update -metrics-file")
		type result struct{ Name, Value, By, Reason string }
		var seen result
		require.NoError(t, json.Unmarshal(out, &seen))
		assert.Equal(t, result{fleettest.Hostile, value, fleettest.Hostile, fleettest.Hostile}, seen)
	}

	f.put(value, time.Hour)
	for token, want := range map[string]int{fleettest.Hostile: 64, value + "x": 0} {
		status, out, errs := f.unlock(token)
		assert.Equal(t, want, status)
		assert.Contains(t, errs, "FORGED")
		fleettest.AssertPlainText(t, out+errs)
	}
}

func TestTheSuggestedCommandWorksInBash(t *testing.T) {
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	f := newFleet(t, 1)
	for _, c := range []struct{ prefix, name, owner string }{
		{"p:", `it's $HOME \ "größe" *`, "server-1:812"},
		{"it's\u202e:", fleettest.Hostile + "\xff'\\n\n", fleettest.Hostile},
		{"p:", "-yes", "server-1:812 (finished)"},
		{"", " -yes", "server-1:812"},
	} {
		f.putKey(c.prefix+c.name, strings.Repeat("a", 40)+"/"+c.owner, time.Hour)
		status, _, errs := f.run("unlock", "-prefix", c.prefix, "--", c.name)
		require.Equal(t, 64, status)
		fleettest.AssertPlainText(t, errs)

		suggested := errs[strings.LastIndex(errs, "\nredlock unlock "):]
		args := recipe.Args(t, "bash", suggested)
		cmd := f.command(slices.Insert(args, 1, "-yes", "-reason", "a test", "-even-if-alive", "-delay", "1ms")...)
		cmd.Env = append(cmd.Env, "REDLOCK_PREFIX=wrong:")
		said, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", said)
		keys, err := f.servers[0].Dbsize()
		require.NoError(t, err)
		require.Zero(t, keys, suggested)
	}
}
