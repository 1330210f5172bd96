package e2e_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

// private is in the arguments, the output and the path of the jobs that fail.
const private = "hunter2"

// assertCause checks that the job named "job" is failing, and that another host sees the cause.
func (d *daily) assertCause(cause string, attempts int) {
	d.Helper()
	jobs, _ := d.status(1, "job")
	p := jobs["job"].Periods[0]
	assert.Equal(d, "failed", p.State)
	assert.Equal(d, cause, p.Reason)
	assert.Equal(d, attempts, p.Attempts)
	assert.Equal(d, "web-1", p.Owner)
	assert.Regexp(d, `\njob +failing +\S+ +failed .* web-1 .*cause: `+cause, d.run(1, "status").output())

	for _, s := range d.masters {
		const dump = `local all = {}
			for _, key in ipairs(redis.call('KEYS', '*')) do table.insert(all, key..' '..redis.call('GET', key)) end
			return table.concat(all, '\n')`
		stored, err := s.Do("EVAL", dump, "0")
		require.NoError(d, err)
		assert.Contains(d, stored, " web-1 [cause "+cause+"]")
		assert.NotContains(d, stored, private)
	}
}

// failingJob returns a command for the job named "job", whose script first prints its argument.
func (d *daily) failingJob(flags, script string) *call {
	d.Helper()
	return d.command("once -owner web-1 "+d.schedule()+" "+flags, "job", "sh", "-c", `echo $0 >&2; echo $0; `+script, private)
}

func TestAnotherHostSeesHowAJobHasEnded(t *testing.T) {
	for _, c := range []struct {
		name, flags, script string
		status              int
		cause               string
	}{
		{name: "an exit status", script: "exit 3", status: 3, cause: "exit status 3"},
		{name: "the last attempt", flags: "-max-attempts 1", script: "exit 3", status: 3, cause: "exit status 3"},
		{name: "a kept failure", flags: "-keep-failed", script: "exit 3", status: 3, cause: "exit status 3"},
		{name: "the status of a lost lock", script: "exit 76", status: 76, cause: "exit status 76"},
		{name: "the status of a timeout", script: "exit 124", status: 124, cause: "exit status 124"},
		{name: "the status of a missing program", script: "exit 127", status: 127, cause: "exit status 127"},
		{name: "a signal", script: "kill -KILL $$", status: 128 + int(syscall.SIGKILL), cause: "signal killed"},
		{name: "a timeout", flags: "-timeout 200ms", script: "exec sleep 600", status: 124, cause: "timeout"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := startDaily(t)
			assert.Equal(t, c.status, d.failingJob(c.flags, c.script).run())
			d.assertCause(c.cause, 1)
		})
	}
}

func TestAnotherHostSeesThatASignalHasStoppedRedlock(t *testing.T) {
	d := startDaily(t)
	c := d.failingJob("", "exec sleep 600").start()
	c.awaitJob(t)

	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.NotZero(t, c.end())
	d.assertCause("signal terminated", 1)
}

func TestAnotherHostSeesThatAJobHasLostItsLock(t *testing.T) {
	d := startDaily(t)
	c := d.failingJob(strings.Join(expiring(10*time.Second), " "), "exec sleep 600").start()
	c.awaitJob(t)
	d.masters.do(t, "SET job another")

	t.Parallel()
	assert.Equal(t, 76, c.end())
	d.assertCause("lost lock", 1)
}

func TestAnotherHostSeesThatAGoJobHasReturnedAnError(t *testing.T) {
	d := startDaily(t)
	job, _ := d.goJob(d.masters.urls())

	require.ErrorContains(t, job.Do(t.Context(), func(context.Context, once.Period, *redlock.Lock) error {
		return errors.New(private)
	}), private)

	d.assertCause("returned an error", 1)
}

// A brokenProgram is a program that cannot start.
type brokenProgram struct {
	name    string
	content string // the file is missing if this is empty
	mode    os.FileMode
	status  int

	needsLock bool // only the attempt to start the program shows the fault
}

var brokenPrograms = []brokenProgram{
	{name: "missing", status: 127},
	{name: "not executable", content: "#!/bin/sh\n", mode: 0o600, status: 126},
	{name: "missing interpreter", content: "#!/missing/" + private + "\n", mode: 0o700, status: 127, needsLock: true},
}

// start runs the program as the job named "job", and checks the exit status.
func (p brokenProgram) start(d *daily, flags string) {
	d.Helper()
	path := filepath.Join(d.TempDir(), private)
	if p.content != "" {
		require.NoError(d, os.WriteFile(path, []byte(p.content), p.mode))
	}
	assert.Contains(d, d.run(p.status, "once -owner web-1 "+d.schedule()+" "+flags, "job", path, private).errors(), "cannot start")
}

func TestAProgramThatCannotStartIsFailingAndUsesNoAttempt(t *testing.T) {
	for _, p := range brokenPrograms {
		for _, flags := range []string{"", "-max-attempts 1", "-keep-failed"} {
			t.Run(p.name+" "+flags, func(t *testing.T) {
				d := startDaily(t)
				d.once(0, "-for previous job true")
				p.start(d, flags)
				p.start(d, flags)
				d.assertCause("cannot start", 0)

				assert.Equal(t, "runs\n", d.once(0, flags+" job echo runs"))
				if !p.needsLock { // otherwise the host only reads the record
					p.start(d, flags)
				}
				assert.Equal(t, 1, d.assertStates(0, "done done")[0].Attempts)
			})
		}
	}
}

func TestAProgramThatCannotStartLeavesTheCountOfEarlierAttemptsAlone(t *testing.T) {
	for _, p := range brokenPrograms {
		t.Run(p.name, func(t *testing.T) {
			d := startDaily(t)
			d.once(1, "-max-attempts 2 job false")
			p.start(d, "-max-attempts 2")
			assert.Equal(t, 1, d.assertStates(1, "failed")[0].Attempts)

			d.once(1, "-max-attempts 2 job false")
			assert.Empty(t, d.once(65, "-max-attempts 2 job echo runs"))
		})
	}
}

// Each of these periods already has an attempt, but no record and no failure.
func TestAProgramThatCannotStartIsFailingInAPeriodThatIsDueAgain(t *testing.T) {
	for _, name := range []string{"unlock of a success", "unlock of a skip"} {
		for _, p := range brokenPrograms {
			t.Run(p.name+" after "+name, func(t *testing.T) {
				d := startDaily(t)
				d.once(0, "-for previous job true")
				d.run(0, "", undos[name](d)...)

				p.start(d, "")
				d.assertCause("cannot start", 0)
			})
		}
	}
}

func TestAProgramThatIsMissingOrNotExecutableTakesNoLock(t *testing.T) {
	for _, p := range brokenPrograms {
		if p.needsLock {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			d := startDaily(t)
			d.masters.do(t, "ACL SETUSER default resetkeys ~job#*") // ACL LOG now lists any use of the lock
			p.start(d, "")
			for _, s := range d.masters {
				denials, err := s.Do("ACL", "LOG")
				require.NoError(t, err)
				assert.Empty(t, denials)
			}

			d.masters.do(t, "ACL SETUSER default allkeys")
			d.assertCause("cannot start", 0)
		})
	}
}

func TestAHostThatCannotStartAJobLogsTheRecordThatItRestores(t *testing.T) {
	d := startDaily(t)
	d.once(0, "job true")
	d.masters[:1].do(t, "FLUSHALL")

	c := d.run(127, "once "+d.schedule(), "job", filepath.Join(t.TempDir(), "missing"))
	assert.Contains(t, c.errors(), "restored a record")
}

func TestAHostThatCannotStartAJobLeavesARunningJobHealthy(t *testing.T) {
	d := startDaily(t)
	d.startJob("-max-attempts 1", "job")
	brokenPrograms[0].start(d, "-max-attempts 1 -wait forever")
	assert.Equal(t, 1, d.assertStates(0, "running")[0].Attempts)
}
