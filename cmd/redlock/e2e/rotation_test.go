package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

func (f fleet) do(t *testing.T, command string) {
	t.Helper()
	for _, s := range f {
		_, err := s.Do(strings.Fields(command)...)
		require.NoError(t, err)
	}
}

// secretFiles maps each flag that reads a password from a file to the content for that file.
func (f fleet) secretFiles(password string) map[string]string {
	return map[string]string{
		"-password-file": password,
		"-nodes-file":    strings.ReplaceAll(f.urls(), "//", "//locks:"+password+"@"),
	}
}

func (f fleet) commandAsLockUser(t *testing.T, args ...string) *call {
	t.Helper()
	c := f.command(t, args...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODES="+strings.ReplaceAll(f.urls(), "//", "//locks@"))
	return c
}

func TestAJobSurvivesAChangeOfThePassword(t *testing.T) {
	masters := start(t)
	for flag, content := range masters.secretFiles("first") {
		masters.do(t, "FLUSHALL")
		masters.do(t, "ACL SETUSER locks on resetpass >first ~* &* +@all")
		file, finish := writeFile(t, content), filepath.Join(t.TempDir(), "finish")
		c := masters.commandAsLockUser(t, "once", flag, file, "-keep", "1h", "lock", "sh", "-c", `echo runs; until [ -e "$0" ]; do sleep 0.01; done`, finish).start()
		c.awaitJob(t)

		require.NoError(t, os.WriteFile(file, []byte(masters.secretFiles("second")[flag]), 0o600))
		masters.do(t, "ACL SETUSER locks resetpass >second")
		masters.do(t, "CLIENT KILL USER locks")
		require.NoError(t, os.WriteFile(finish, nil, 0o600))
		assert.Zero(t, c.end(), flag)
		assert.Greater(t, masters.holds(t, "lock#done"), len(masters)/2, flag)
	}
}

func TestAWaiterSurvivesAPasswordFileThatChangesAfterTheServers(t *testing.T) {
	masters := fleet(process.Nodes(t, 1, process.Config{}))
	requirePassword(t, masters, "first")
	masters.overwriteLock(t)
	file := writeFile(t, "first")
	c := masters.commandAsLockUser(t, "run", "-password-file", file, "-wait", "forever", "lock", "true").start()
	eventually(t, "the command waits", func() bool {
		entries, err := masters[0].Do("EXISTS", "lock (waiting)")
		return err == nil && entries == int64(1)
	})

	masters.do(t, "ACL SETUSER locks resetpass >second")
	masters.do(t, "CLIENT KILL USER locks")
	refusedRepeatedly := regexp.MustCompile(`WRONGPASS:count=([6-9]|\d\d)`)
	eventually(t, "the command retries", func() bool {
		stats, _ := masters[0].Do("INFO", "errorstats")
		return c.hasEnded() || refusedRepeatedly.MatchString(fmt.Sprint(stats))
	})
	require.NoError(t, os.WriteFile(file, []byte("second"), 0o600))
	masters.do(t, "DEL lock")
	assert.Zero(t, c.end())
}

func TestANodeThatRefusedTheFirstLoginIsUsedOnceItAccepts(t *testing.T) {
	masters := start(t)
	requirePassword(t, masters[:2], "right")
	masters[:1].overwriteLock(t)
	c := masters.commandAsLockUser(t, "run", "-password-file", writeFile(t, "right"), "-wait", "forever", "lock", "true").start()
	eventually(t, "the command reports the node", func() bool { return strings.Contains(c.errors(), "WRONGPASS") })
	requirePassword(t, masters[2:], "right")
	assert.Zero(t, c.end())
}

func TestAWrongPasswordInAFileEndsEveryCommandAtOnce(t *testing.T) {
	masters := start(t)
	requirePassword(t, masters, "right")
	for flag, content := range masters.secretFiles("wrong") {
		for _, args := range []string{
			"run FILE lock true", "run FILE -wait forever lock true", "once FILE -period day -skew 0 -wait forever lock true",
			"inspect FILE lock", "unlock FILE lock", "unlock FILE -yes -reason test -token " + strings.Repeat("0", 40) + "/holder lock",
		} {
			c := masters.commandAsLockUser(t, strings.Fields(strings.Replace(args, "FILE", flag+" "+writeFile(t, content), 1))...)
			assert.Equal(t, 77, c.run(), "%s with %s", args, flag)
		}
	}
}

func TestAPermissionThatOnlyALaterCommandNeedsIsNotAnOutage(t *testing.T) {
	masters := start(t)
	masters.do(t, "ACL SETUSER locks on >secret ~lock &* +@all")
	c := masters.commandAsLockUser(t, "once", "-password-file", writeFile(t, "secret"), "-keep", "1h", "lock", "true")
	assert.Equal(t, 77, c.run())
}
