package holder_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// suggested runs unlock without -token, and returns the arguments of the command that it prints.
func (f *fleet) suggested(flags ...string) []string {
	f.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		f.Skip(err)
	}

	status, _, errs := f.run(append([]string{"unlock", name}, flags...)...)
	require.Equal(f, 64, status)
	return recipe.Args(f.T, "bash", regexp.MustCompile(`(?m)^ *redlock unlock .*`).FindString(errs))
}

func TestTheSuggestedUnlockRunsWithTheGivenFlags(t *testing.T) {
	const reason = "-it's \"$HOME\"; `false`"
	f := newFleet(t, 3)
	value := f.crashed(time.Hour)
	metrics := filepath.Join(t.TempDir(), "forced unlocks.prom")

	args := f.suggested("-yes", "-reason", reason, "-even-if-alive", "-delay", "100ms", "-json", "-metrics-file", metrics, "-owner", "on call")
	status, out, errs := apptest.Run(args...)

	require.Zero(t, status, errs)
	assert.Zero(t, f.count(value))
	assert.Contains(t, out, `"reason": "-it's \"$HOME\"; `+"`false`")
	assert.Contains(t, out, `"by": "on call"`)
	assert.Contains(t, out, `"delay_ms": 100,`)
	assert.FileExists(t, metrics)
}

func TestTheSuggestedUnlockHasEveryGivenFlagOnce(t *testing.T) {
	f := newFleet(t, 3)
	f.put(strings.Repeat("a", 40)+"/server-1:812 (finished)", time.Hour) // this marker needs -even-if-alive
	given := map[string]string{
		"-watch": "1s", "-delay": "2s", "-reason": "why", "-metrics-file": "file", "-owner": "me", "-log": "none", "-retry-for": "3s",
		"-even-if-alive": "true", "-yes": "true", "-json": "true", "-v": "true", "-q": "false",
	}
	var flags []string
	for flag, value := range given {
		flags = append(flags, flag+"="+value)
	}

	args := f.suggested(flags...)

	for flag, value := range given {
		isFlag := func(arg string) bool { return arg == flag || strings.HasPrefix(arg, flag+"=") }
		assert.Len(t, slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !isFlag(arg) }), 1, flag)
		if value != "true" {
			assert.Regexp(t, " "+flag+"[ =]"+value+" ", strings.Join(args, " ")+" ")
		}
	}
}
