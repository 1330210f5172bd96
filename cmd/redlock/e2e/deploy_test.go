package e2e_test

import (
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

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

const deploy = "../../../examples/deploy/"

// setting returns the first submatch of pattern in a deployment example, ignoring comment lines.
func setting(t *testing.T, file, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(`(?m)^\s*` + pattern).FindStringSubmatch(read(t, deploy+file))
	require.NotNil(t, match, "%s has no %s", file, pattern)
	return match[1]
}

// A scheduler is one deployment example, as read from its files.
type scheduler struct {
	args    []string
	status  []string              // the arguments of the example's redlock status command
	retries func(status int) bool // reports whether this exit status causes a retry on the same day
}

func schedulers(t *testing.T) map[string]scheduler {
	t.Helper()
	crontab := recipe.ParseCrontab(t, read(t, deploy+"crontab"))
	require.Len(t, crontab.Hourly, 1)
	require.Len(t, crontab.Minutely, 1)
	timerIsHourly := setting(t, "settle.timer", `OnCalendar=(.*)`) == "hourly"
	backoffLimit := setting(t, "cronjob.yaml", `backoffLimit: (\d+)`)
	final := strings.Split(setting(t, "cronjob.yaml", `- action: FailJob.*\n.*values: \[(.*)\]`), ", ")
	return map[string]scheduler{
		"cron": {
			recipe.Args(t, "sh", crontab.Hourly[0]),
			recipe.Args(t, "sh", crontab.Minutely[0]),
			func(int) bool { return true }, // the entry is hourly
		},
		"systemd": {
			strings.Fields(setting(t, "settle.service", `ExecStart=redlock (.*)`)),
			strings.Fields(setting(t, "status.service", `ExecStart=redlock (.*)`)),
			func(int) bool { return timerIsHourly },
		},
		"kubernetes": {
			strings.Split(setting(t, "cronjob.yaml", `args: \[(.*)\]`), ", "),
			strings.Fields(setting(t, "status.yaml", `- while true; do redlock (.*); sleep 60; done`)),
			func(status int) bool {
				return status != 0 && backoffLimit != "0" && !slices.Contains(final, strconv.Itoa(status))
			},
		},
	}
}

// A deployment runs an example against real nodes. Its job appends its period to a ledger.
type deployment struct {
	scheduler
	t       *testing.T
	masters fleet
	ledger  string
}

func forEachScheduler(t *testing.T, test func(t *testing.T, d *deployment)) {
	for name, s := range schedulers(t) {
		t.Run(name, func(t *testing.T) {
			ledger := filepath.Join(t.TempDir(), "ledger")
			require.NoError(t, os.WriteFile(ledger, nil, 0o600))
			test(t, &deployment{s, t, start(t), ledger})
		})
	}
}

// command returns the example's command with extra flags. The job runs script, and then appends its
// period to the ledger.
func (d *deployment) command(script string, flags ...string) *call {
	d.t.Helper()
	last := len(d.args) - 1
	require.Equal(d.t, "/opt/settle/run", d.args[last])
	job := []string{"sh", "-c", script + "; echo $REDLOCK_PERIOD >>" + d.ledger}
	c := d.masters.command(d.t, slices.Concat(d.args[:1], flags, d.args[1:last], job)...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_SKEW=0") // do not wait for a boundary
	return c
}

func (d *deployment) settled() []string { return strings.Fields(read(d.t, d.ledger)) }

// retry checks that the scheduler retries after the given exit status, and starts the retry.
func (d *deployment) retry(status int) *call {
	d.t.Helper()
	assert.NotZero(d.t, status)
	assert.Empty(d.t, d.settled())
	require.True(d.t, d.retries(status))
	return d.command("true").start()
}

// hasWaiter reports whether a client is in a node's queue for the lock "settle".
func (f fleet) hasWaiter(t *testing.T) bool {
	return slices.ContainsFunc(f, func(s *process.Server) bool {
		waiters, err := s.Do("ZCARD", "settle (waiting)")
		return assert.NoError(t, err) && waiters != int64(0)
	})
}

// expireIfOwner expires the key only if its value contains ARGV[1], because a waiter may already
// have been granted the lock.
const expireIfOwner = `if string.find(redis.call('GET', KEYS[1]) or '', ARGV[1], 1, true) then redis.call('PEXPIRE', KEYS[1], 1) end`

func TestDeploymentsRetryAfterACrash(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		c := d.command("echo runs; exec sleep 600").start()
		c.awaitJob(t)
		guard := guardOf(c)
		require.NoError(t, c.Pause()) // so that it cannot release the lock
		require.NoError(t, syscall.Kill(guard, syscall.SIGKILL))
		require.NoError(t, c.Kill())
		require.GreaterOrEqual(t, d.masters.holds(t, "settle"), 2)

		retry := d.retry(c.end())
		eventually(t, "the retry finds the dead holder's lock", func() bool { return d.masters.hasWaiter(t) || retry.hasEnded() })
		for _, s := range d.masters { // expire the lock now, instead of waiting for its TTL
			_, err := s.Do("EVAL", expireIfOwner, "1", "settle", ":"+strconv.Itoa(c.Pid())+" ")
			require.NoError(t, err)
		}
		assert.Zero(t, retry.end())
		assert.Len(t, d.settled(), 1)
	})
}

func TestDeploymentsRetryAfterAnEviction(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		c := d.command(exitOnTerm).start()
		c.awaitJob(t)
		require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
		assert.Zero(t, d.retry(c.end()).end())
		assert.Len(t, d.settled(), 1)
	})
}

// Only the length of the timeout differs from the example.
func TestDeploymentsStopAJobThatHangsAndRetryIt(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		i := slices.Index(d.args, "-timeout")
		require.Positive(t, i)
		timeout, err := time.ParseDuration(d.args[i+1])
		require.NoError(t, err)
		assert.Less(t, timeout, 24*time.Hour)

		impatient := *d
		impatient.args = slices.Replace(slices.Clone(d.args), i+1, i+2, "10ms")
		status := impatient.command("exec sleep 600").run()
		require.Equal(t, 124, status)
		assert.Zero(t, d.retry(status).end())
		assert.Len(t, d.settled(), 1)
	})
}

// The test simulates runs at different times by passing -for.
func TestDeploymentsRunTheNextDayAfterALateBoot(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		first := time.Now().UTC().AddDate(0, 0, -3).Truncate(24 * time.Hour)
		for _, hours := range []time.Duration{9, 10, 25, 26, 27} {
			assert.Zero(t, d.command("true", "-for", first.Add(hours*time.Hour).Format(time.RFC3339)).run())
		}
		assert.Equal(t, []string{first.Format(time.DateOnly), first.AddDate(0, 0, 1).Format(time.DateOnly)}, d.settled())
	})
}

func TestDeploymentsOnThreeHostsRunTheJobOnceEvenIfTheFirstRunFails(t *testing.T) {
	forEachScheduler(t, func(t *testing.T, d *deployment) {
		marker, day := filepath.Join(t.TempDir(), "tried"), time.Now().AddDate(0, 0, -3).Format(time.DateOnly)
		var hosts []*call
		for range 3 {
			hosts = append(hosts, d.command("sleep 0.1; if mkdir "+marker+"; then exit 3; fi", "-for", day).start())
		}
		assert.ElementsMatch(t, []int{3, 0, 0}, []int{hosts[0].end(), hosts[1].end(), hosts[2].end()})
		assert.Equal(t, []string{day}, d.settled())
	})
}

// Flags are validated before the job is looked up, so status 127 means that the restart guard was
// accepted as long enough for the TTL.
func TestDeploymentsSetAGuardThatCoversTheirTTL(t *testing.T) {
	all := schedulers(t)
	for _, example := range []struct {
		file, pattern string
		args          []string
	}{
		{"env", `export REDLOCK_RESTART_GUARD=(\S*)`, all["cron"].args},
		{"settle.service", `Environment=.*REDLOCK_RESTART_GUARD=(\S*)`, all["systemd"].args},
		{"cronjob.yaml", `- name: REDLOCK_RESTART_GUARD.*\n *value: (.*)`, all["kubernetes"].args},
		{"Dockerfile", `ENV REDLOCK_RESTART_GUARD=(.*)`, regexp.MustCompile(`[^", ]+`).FindAllString(setting(t, "Dockerfile", `CMD \[(.*)\]`), -1)},
	} {
		c := fleet{}.command(t, append(example.args[:len(example.args)-1], "no-such-job")...)
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_RESTART_GUARD="+setting(t, example.file, example.pattern))
		assert.Equal(t, 127, c.run(), example.file)
	}
}

func TestUnitsOfSystemd(t *testing.T) {
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("systemd-analyze is not in PATH")
	}
	folder := t.TempDir()
	args := []string{"verify", "--man=no"}
	for _, name := range []string{"settle.service", "settle.timer", "status.service", "status.timer"} {
		unit := strings.Replace(read(t, deploy+name), "ExecStart=redlock", "ExecStart=true", 1) // systemd-analyze needs an existing program
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(unit), 0o600))
		args = append(args, filepath.Join(folder, name))
	}
	said, err := exec.Command(analyze, args...).CombinedOutput()
	require.NoError(t, err, string(said))
	assert.NotContains(t, string(said), folder)
}

// The runbook's commands must see the same nodes and keys as the units, and with the same permissions.
func TestTheUnitsHaveTheUserOfTheManualAndTheVariablesOfTheCrontab(t *testing.T) {
	variables := recipe.Variables(t)
	createUser := recipe.Lines(recipe.Code(t, oncePage, "From systemd"))[0]

	for _, unit := range []string{"settle.service", "status.service"} {
		assert.Equal(t, variables, strings.Fields(setting(t, unit, `Environment=(.*)`)), unit)
		assert.Regexp(t, "useradd .* "+setting(t, unit, `User=(.*)`)+"$", createUser, unit)
	}
}
