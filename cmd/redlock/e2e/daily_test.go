package e2e_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A daily is a fixture that runs daily jobs on three masters. The current period began 12 to 13
// hours ago, so no test crosses a period boundary.
type daily struct {
	*testing.T
	masters fleet
	began   time.Time
	env     []string // extra environment variables for every command
}

func startDaily(t *testing.T) *daily {
	t.Helper()
	return &daily{T: t, masters: start(t), began: time.Now().UTC()}
}

// in returns d for a subtest, with more environment variables.
func (d *daily) in(t *testing.T, env ...string) *daily { return &daily{t, d.masters, d.began, env} }

// id returns the ID of the period that is the given number of days after the current period.
func (d *daily) id(days int) string { return d.began.AddDate(0, 0, days).Format(time.DateOnly) }

// schedule returns the flags that describe the periods.
func (d *daily) schedule() string { return fmt.Sprintf("-period day -offset %dh", d.began.Hour()-12) }

// command returns a redlock invocation whose arguments are the words of the line, followed by args.
func (d *daily) command(line string, args ...string) *call {
	d.Helper()
	c := d.masters.command(d.T, append(strings.Fields(line), args...)...)
	c.cmd.Env = append(c.cmd.Env, d.env...)
	return c
}

// run runs a command and checks its exit status.
func (d *daily) run(want int, line string, args ...string) *call {
	d.Helper()
	c := d.command(line, args...)
	require.Equal(d, want, c.run(), "%s %q", line, args)
	return c
}

// once runs "redlock once" with the schedule, and returns the job's output.
func (d *daily) once(want int, line string) string {
	d.Helper()
	return d.run(want, "once "+d.schedule()+" "+line).output()
}

// startJob starts a job that does not end, and waits until every node has its lock.
func (d *daily) startJob(flags, job string) *call {
	d.Helper()
	c := d.command("once "+d.schedule()+" "+flags, job, "sh", "-c", "echo runs; exec sleep 600").start()
	c.awaitJob(d)
	eventually(d.T, "every node has the lock", func() bool { return d.masters.holds(d.T, job) == len(d.masters) })
	return c
}

// crash kills redlock during a job, and then expires the job's lock.
func (d *daily) crash(flags, job string) {
	d.Helper()
	c := d.startJob(flags, job)
	require.NoError(d, syscall.Kill(c.Pid(), syscall.SIGKILL))
	require.Equal(d, int(syscall.SIGKILL)-256, c.end())
	d.masters.do(d.T, "PEXPIRE "+job+" 0")
}

// suggestedUnlock returns the command that "redlock unlock" prints for the current period of the
// job named "job", with a confirmation.
func (d *daily) suggestedUnlock() *call {
	d.Helper()
	return d.printedCommand(d.run(64, "unlock", "job#done:"+d.id(0)).errors(), "-yes", "-reason", "a test")
}

// printedCommand returns the unlock command with which text ends, as a shell splits it.
func (d *daily) printedCommand(text string, more ...string) *call {
	d.Helper()
	i := strings.LastIndex(text, "redlock unlock ")
	require.GreaterOrEqual(d, i, 0, text)
	return d.command("", slices.Concat(recipe.Args(d.T, "sh", text[i:]), more)...)
}

// status runs "redlock status -json", and returns the jobs by name and the content of
// -metrics-file.
func (d *daily) status(want int, line string) (jobs map[string]fleettest.JobStatus, metrics string) {
	d.Helper()
	file := filepath.Join(d.TempDir(), "jobs.prom")
	var report struct{ Jobs []fleettest.JobStatus }
	require.NoError(d, json.Unmarshal([]byte(d.run(want, "status -json -metrics-file", slices.Concat([]string{file}, strings.Fields(line))...).output()), &report))
	jobs = map[string]fleettest.JobStatus{}
	for _, j := range report.Jobs {
		jobs[j.Name] = j
	}
	return jobs, read(d.T, file)
}

// assertStates checks the exit status and the states of the job named "job", and returns its periods.
func (d *daily) assertStates(want int, states string) []fleettest.PeriodStatus {
	d.Helper()
	jobs, _ := d.status(want, "job")
	require.Equal(d, states, jobs["job"].States())
	assert.Equal(d, want == 0, jobs["job"].Problem == "", jobs["job"].Problem)
	return jobs["job"].Periods
}
