package e2e_test

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

func writeFile(t *testing.T, content string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func TestEveryWayToListTheNodesSelectsTheSameLock(t *testing.T) {
	masters := start(t)
	for _, s := range masters[:2] { // a client that used only the last node would get the lock
		_, err := s.Do("SET", "lock", strings.Repeat("0", 40)+"/server-1")
		require.NoError(t, err)
	}
	urls := strings.Split(masters.urls(), ",")
	for _, flags := range [][]string{
		{"-nodes", urls[0], "-nodes", urls[1], "-nodes", urls[2]},
		{"-nodes", urls[2] + " " + masters[1].Addr() + ", " + urls[0] + "\r"},
		{"-nodes-file", writeFile(t, "\ufeff"+urls[2]+" # zone c\r\n"+urls[0]+","+masters[1].Addr()+"\r\n")},
	} {
		c := masters.command(t, append(append([]string{"run"}, flags...), "lock", "echo", "runs")...)
		assert.Equal(t, 75, c.run(), flags)
		assert.Empty(t, c.output()+c.errors())
	}
}

func TestVerboseBeforeTheCommandRunsTheJob(t *testing.T) {
	masters := start(t)
	for _, args := range []string{"-v once -keep 7d a", "--verbose once -keep 1w b", "once --verbose -keep 1h c"} {
		for _, want := range []string{"runs\n", ""} {
			c := masters.command(t, strings.Fields(args+" echo runs")...)
			assert.Zero(t, c.run(), args)
			assert.Equal(t, want, c.output(), args)
			if want == "" {
				assert.Contains(t, c.errors(), "already done")
			}
		}
	}
}

func requirePassword(t *testing.T, masters fleet, password string) {
	t.Helper()
	for _, s := range masters {
		_, err := s.Do("ACL", "SETUSER", "locks", "on", ">"+password, "~*", "&*", "+@all")
		require.NoError(t, err)
	}
}

func TestAPasswordWithSpecialCharactersWorksEncodedOrInAFile(t *testing.T) {
	const password = "a/b#c,d%e?f g"
	masters := start(t)
	requirePassword(t, masters, password)
	withUser := func(user string) string { return strings.ReplaceAll(masters.urls(), "//", "//"+user+"@") }
	for _, s := range masters { // so that only the user with the password can lock
		_, err := s.Do("ACL", "SETUSER", "default", "resetkeys")
		require.NoError(t, err)
	}
	assert.Zero(t, masters.command(t, "run", "-nodes", withUser("locks:"+url.PathEscape(password)), "a", "true").run())
	assert.Zero(t, masters.command(t, "run", "-nodes", withUser("locks"), "-password-file", writeFile(t, password+"\r\n"), "b", "true").run())

	raw := masters.command(t, "run", "-nodes", withUser("locks:"+password), "c", "true")
	assert.Equal(t, 64, raw.run())
	assert.Contains(t, raw.errors(), "percent-encode")
	assert.NotContains(t, raw.errors(), "a/b")
}

func TestAnUnusableNodeIsReportedAlthoughTheJobRuns(t *testing.T) {
	masters := start(t)
	requirePassword(t, masters, "right")
	run := func(third string) *call {
		urls := "redis://locks:right@" + masters[0].Addr() + ",redis://locks:right@" + masters[1].Addr() + "," + third
		c := masters.command(t, "run", "-nodes", urls, "lock", "sh", "-c", `until grep -q redundancy "$LOG"; do sleep 0.01; done`)
		c.cmd.Env = append(c.cmd.Env, "LOG="+c.errs)
		assert.Zero(t, c.run())
		assert.Contains(t, c.errors(), "node="+masters[2].Addr())
		return c
	}
	c := run("redis://locks:hunter2@" + masters[2].Addr())
	assert.Contains(t, c.errors(), "WRONGPASS")
	assert.NotContains(t, c.errors(), "hunter2")

	require.NoError(t, masters[2].Kill())
	assert.Contains(t, run(masters[2].Addr()).errors(), "refused")
}

// Redis repeats the arguments of an unknown command in its error.
func TestAServerWithoutAUTHDoesNotRevealThePassword(t *testing.T) {
	masters := fleet(process.Nodes(t, 1, process.Config{Args: []string{"--rename-command", "AUTH", "", "--rename-command", "HELLO", ""}}))
	for _, args := range []string{"run lock true", "inspect lock", "inspect -all", "doctor -watch 1ms"} {
		c := masters.command(t, strings.Fields(args)...)
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_PASSWORD_FILE="+writeFile(t, "hunter2"))
		assert.NotZero(t, c.run(), args)
		assert.Contains(t, c.output()+c.errors(), "unknown command", args)
		assert.NotContains(t, c.output()+c.errors(), "hunter2", args)
	}
}

func TestAnInvalidFlagReplacesThePreviousResult(t *testing.T) {
	for _, flags := range []string{"-ttl 30", "-frobnicate", "-nodes redis://:hunter2@a:1 redis://:hunter2@b:2"} {
		result := writeFile(t, `{"outcome": "done"}`)
		c := fleet{}.command(t, strings.Fields("run "+flags+" lock true")...)
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_RESULT="+result)
		assert.Equal(t, 64, c.run())
		assert.Contains(t, read(t, result), `"outcome": "invalid"`)
		assert.NotContains(t, read(t, result), "hunter2")
	}
}

func TestAResultOnStandardOutputIsNotOverwrittenByLaterOutput(t *testing.T) {
	masters, program := start(t), build(t)
	c := masters.command(t, "run", "outer", "sh", "-c", program+" run -result /dev/stdout inner true; echo later")
	assert.Zero(t, c.run())
	assert.Regexp(t, `(?s)^\{\n\t"v": 1,.*\}\nlater\n$`, c.output())
}
