package upgrade

import (
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/once"
)

// dailyJob is a shell script whose $0 is a directory, and whose $1 is the host. It fails once if
// the file "fail" exists, and exits with 2 if it overlaps another run.
const dailyJob = `cd "$0" && mkdir running || exit 2
trap 'rmdir running' EXIT
if [ -e fail ]; then rm fail; exit 1; fi
echo "$REDLOCK_PERIOD" >>successes; echo "$1" >>hosts`

func testPackageOnce(t *testing.T, c *cluster, a, b version) { runDays(t, c, a, b, 7) }

func TestSoakGoAndTwoCommandsSucceedOncePerDayForAYear(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	runDays(t, startCluster(t), buildVersion(t, release), buildVersion(t, unreleased), 365)
}

// runDays lets the CLI and the once package of both versions compete for a daily job. A released
// program cannot run in fake time, so each host gets a simulated time, from which it derives the
// period.
func runDays(t *testing.T, c *cluster, a, b version, days int) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	client, err := redlock.Open(c.urls, &redlock.Options{KeyPrefix: keyPrefix, NodeTimeout: hangTimeout})
	require.NoError(t, err)
	defer client.Close()
	job, err := once.New(client, "job", once.Day, &once.Options{Zone: berlin, Offset: 4 * time.Hour, TTL: time.Hour})
	require.NoError(t, err)

	dir := t.TempDir()
	args := func(at string, job ...string) []string {
		return append(strings.Fields("-period day -tz Europe/Berlin -offset 4h -for "+at+" job"), job...)
	}
	command := func(v version, at string, job ...string) *exec.Cmd {
		line := c.commandLine(v, "once", append([]string{"-wait", "1m"}, args(at, job...)...)...)
		return exec.Command(line[0], line[1:]...)
	}
	hosts := []func(at string) error{
		func(at string) error { return command(a, at, "sh", "-c", dailyJob, dir, a.name).Run() },
		func(at string) error { return command(b, at, "sh", "-c", dailyJob, dir, b.name).Run() },
		func(at string) error {
			return job.DoFor(t.Context(), at, func(_ context.Context, p once.Period, _ *redlock.Lock) error {
				return exec.Command("env", "REDLOCK_PERIOD="+p.ID, "sh", "-c", dailyJob, dir, "go").Run()
			})
		},
	}
	for _, v := range []version{a, b} {
		if v.name != unreleased.name {
			hosts = append(hosts, func(at string) error {
				line := c.goOnceLine(v, args(at, "sh", "-c", dailyJob, dir, "go-"+v.name)...)
				return exec.Command(line[0], line[1:]...).Run()
			})
		}
	}

	random := rand.New(rand.NewPCG(2025, 1))
	var dates []string
	for day := range days {
		start := time.Date(2025, time.March, 27+day, 4, 0, 0, 0, berlin)
		dates = append(dates, start.Format(time.DateOnly))
		if day%7 == 6 {
			v := []version{a, b}[day%2]
			c.crash(command(v, dates[day], "sleep", "3600"), v.name+" [period "+dates[day]+"]")
		}
		var failures atomic.Int64 // injected job failures that no host has reported yet
		if day%5 == 4 {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "fail"), nil, 0o600))
			failures.Add(1)
		}
		var running sync.WaitGroup
		for i := range hosts {
			at := start.Add(time.Duration(random.Int64N(int64(23 * time.Hour)))).UTC().Format(time.RFC3339)
			running.Go(func() {
				if err := hosts[(day+i)%len(hosts)](at); err != nil && assert.ErrorContains(t, err, "exit status 1") {
					failures.Add(-1)
				}
			})
			if i == 0 && day%(2*len(hosts)) < len(hosts) { // so that each host writes records for the others
				running.Wait()
			}
		}
		running.Wait()
		require.Zero(t, failures.Load(), dates[day])
	}

	lines := func(file string) []string {
		text, err := os.ReadFile(filepath.Join(dir, file))
		require.NoError(t, err)
		return strings.Fields(string(text))
	}
	assert.Equal(t, dates, lines("successes"))
	successes := map[string]int{}
	for _, host := range lines("hosts") {
		successes[host]++
	}
	assert.Len(t, successes, len(hosts))
	t.Log("successes by host:", successes)
}

// crash kills cmd once it holds the lock "job", and lets that lock expire soon.
func (c *cluster) crash(cmd *exec.Cmd, owner string) {
	for _, node := range c.nodes { // the last release may still be in flight, and cmd must get every node
		require.NoError(c.t, node.Del(c.t.Context(), keyPrefix+"job").Err())
	}
	child, err := process.StartChild(cmd)
	require.NoError(c.t, err)
	c.awaitOwner("job", owner, len(c.nodes))
	require.NoError(c.t, child.Kill())
	for _, node := range c.nodes {
		require.NoError(c.t, node.PExpire(c.t.Context(), keyPrefix+"job", 50*time.Millisecond).Err())
	}
}
