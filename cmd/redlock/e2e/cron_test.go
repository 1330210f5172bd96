package e2e_test

import (
	"encoding/binary"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A cron runs a user's crontab on a host, with cron's rules for variables and at a local time that the
// test chooses. Its PATH has only directories of the host, so no line can reach an installed pg_dump or curl.
type cron struct {
	*host
	crontab string
	user    *syscall.Credential // nil if the test itself is unprivileged
}

// cronZone is the time zone of a cron's host.
const cronZone = "Europe/Berlin"

// startCron returns a cron whose user may create files in the folder, but not beside it.
func startCron(t *testing.T, folder string) *cron {
	t.Helper()
	c := &cron{host: startHost(t)}

	require.NoError(t, os.MkdirAll(c.root+"/usr/bin", 0o700))
	c.move("/usr/local/bin/logger", "/usr/bin/logger")
	for _, name := range []string{"bash", "cat", "env", "gzip", "ls", "mv"} {
		program, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(program, c.root+"/usr/bin/"+name))
	}

	folder = c.root + folder
	require.NoError(t, os.MkdirAll(folder, 0o700))
	if os.Geteuid() == 0 {
		c.dropPrivileges(folder)
	}
	require.NoError(t, os.Chmod(filepath.Dir(folder), 0o555))
	t.Cleanup(func() { _ = os.Chmod(filepath.Dir(folder), 0o700) }) // so that the folder can be deleted
	return c
}

// dropPrivileges selects an unprivileged user, who owns the folder and can read the host's other files.
func (c *cron) dropPrivileges(folder string) {
	c.Helper()
	const nobody = 65534
	c.user = &syscall.Credential{Uid: nobody, Gid: nobody}
	testbed.Need(c, "process", os.Chown(folder, nobody, nobody))

	// The test binary is in a directory that only root can enter.
	original, err := os.Executable()
	require.NoError(c, err)
	program := c.write("/redlock.test", read(c.T, original))
	c.write("/usr/local/bin/redlock", "#!/bin/sh\nexec env '"+reexec.Variable("redlock", "")+"' "+program+` "$@"`)

	require.NoError(c, os.Chmod(filepath.Dir(c.root), 0o755))
	require.NoError(c, filepath.WalkDir(c.root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Type() == fs.ModeSymlink {
			return err
		}
		return os.Chmod(path, 0o755)
	}))

	probe := exec.Command("test", "-x", program)
	probe.SysProcAttr = &syscall.SysProcAttr{Credential: c.user}
	testbed.Need(c, "process", probe.Run()) // fails if TMPDIR is private
}

// install creates a file that the user can read and execute.
func (c *cron) install(name, content string) {
	c.Helper()
	for path := c.write(name, content); path != c.root; path = filepath.Dir(path) {
		require.NoError(c, os.Chmod(path, 0o755))
	}
}

// createLog creates an empty file to which the user can append, and returns its path.
func (c *cron) createLog(name string) string {
	c.Helper()
	path := c.write(name, "")
	require.NoError(c, os.Chmod(path, 0o666))
	return path
}

func (c *cron) move(from, to string) {
	c.Helper()
	require.NoError(c, os.Rename(c.root+from, c.root+to))
}

// setLocalTime makes the clocks in cronZone show the date and time that local has in UTC. A test cannot
// set the system's clock, so it replaces the zone with one that has the necessary offset.
func (c *cron) setLocalTime(local time.Time) {
	c.Helper()
	offset := local.Sub(time.Now().Truncate(time.Minute))

	// This is a TZif file (RFC 8536) of version 1, with one offset and no transitions.
	data, err := binary.Append(nil, binary.BigEndian, struct {
		Magic                 [4]byte
		_                     [32]byte
		Types, NameBytes      uint32
		Offset                int32
		IsDST, NameIndex, NUL byte
	}{Magic: [4]byte([]byte("TZif")), Types: 1, NameBytes: 1, Offset: int32(offset.Seconds())})
	require.NoError(c, err)

	c.install("/zoneinfo/"+cronZone, string(data))
	c.install("/usr/bin/date", "#!/bin/sh\necho "+local.Format(time.DateOnly))
}

var (
	cronVariable = regexp.MustCompile(`^(\w+)=(.*)$`)
	cronEntry    = regexp.MustCompile(`^0 (\*|\d+) \* \* \* (.*)$`)
)

// tick runs the entries that are due at a full hour of local time, each on the given number of hosts at
// once. The hosts share their files.
func (c *cron) tick(local time.Time, hosts int) {
	c.Helper()
	c.setLocalTime(local)

	var started []*call
	variables := map[string]string{"PATH": "/usr/bin:/bin"}
	for _, line := range recipe.Lines(c.crontab) {
		if variable := cronVariable.FindStringSubmatch(line); variable != nil {
			variables[variable[1]] = variable[2] // for the entries below this line
			continue
		}

		entry := cronEntry.FindStringSubmatch(line)
		require.NotNil(c, entry, line)
		if hour := entry[1]; hour == "*" || hour == strconv.Itoa(local.Hour()) {
			for range hosts {
				started = append(started, c.start(entry[2], variables))
			}
		}
	}

	for _, command := range started {
		assert.Zero(c, command.end())
		assert.Empty(c, command.output()+command.errors(), "cron would mail this")
	}
}

// start starts the command of an entry as the user, with the crontab's variables.
func (c *cron) start(command string, variables map[string]string) *call {
	c.Helper()
	shell := c.shell(recipe.UnescapePercent(c.T, command))
	shell.cmd.Args[1] = "-c" // without -e
	shell.cmd.Dir = c.root
	shell.cmd.SysProcAttr = &syscall.SysProcAttr{Credential: c.user}

	// Keep the test's timeouts, but not the variables of the host's interactive shell.
	env := slices.DeleteFunc(shell.cmd.Env, func(variable string) bool { return slices.Contains(c.env, variable) })
	env = append(env, "TZ="+cronZone, "ZONEINFO="+c.root+"/zoneinfo")
	for name, value := range variables {
		if name == "PATH" {
			value = c.root + strings.ReplaceAll(value, ":", ":"+c.root)
		} else {
			value = c.relocate(value)
		}
		env = append(env, name+"="+value)
	}
	shell.cmd.Env = env
	return shell.start()
}
