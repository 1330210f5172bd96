package e2e_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// failInNewSession returns a job that acts like su -c, but needs no privileges. Its shell has a new
// session, runs the command with the script as $0, and fails once the script has printed something.
func failInNewSession(command, script string) []string {
	const fail = "\nuntil [ -s /dev/stdout ]; do sleep 0.01; done; false"
	return runWithShortGrace("lock", "setsid", "-w", "sh", "-c", command+fail, script)
}

func TestTheBackgroundWorkOfAFailedSuEndsUnderTheLock(t *testing.T) {
	for name, c := range map[string]struct {
		command       string
		ignoresSIGINT bool // redlock itself is a background job of a script
	}{
		"a background job":                        {command: `sh -c "$0" &`},
		"a child that outlives the job's SIGTERM": {command: `(env --default-signal sh -c "$0"; exit) &`},
		"redlock ignores SIGINT":                  {command: `sh -c "$0" &`, ignoresSIGINT: true},
	} {
		t.Run(name, func(t *testing.T) {
			masters := start(t)
			job := masters.command(t, failInNewSession(c.command, survivor)...)
			if c.ignoresSIGINT {
				job.under("env", "--ignore-signal=INT")
			}
			job.start().awaitJob(t)
			work := job.firstPid()

			job.awaitLog(lingers + `" lock=lock pid=` + work + " ")
			assert.Contains(t, job.errors(), sentSIGTERM+work+" ")
			assert.GreaterOrEqual(t, masters.holds(t, "lock"), 2)

			require.NoError(t, syscall.Kill(job.Pid(), syscall.SIGHUP))
			assert.Equal(t, 1, job.end())
			assert.True(t, hasEnded(work))
			masters.assertReleased(t)
		})
	}
}

func TestADaemonIsNotMistakenForBackgroundWork(t *testing.T) {
	// A daemon that forks again after setsid has no session leader either.
	const forksTwice = `env --default-signal=INT,QUIT sh -c "$0" &`
	const idle = `echo $$; exec sleep 600`

	masters := start(t)
	for name, c := range map[string]struct {
		command, daemon string
		ignoresSIGINT   bool // redlock itself is a background job of a script
	}{
		"it forks twice":                   {command: forksTwice, daemon: idle},
		"it ignores SIGQUIT, as bash does": {command: forksTwice, daemon: "trap '' QUIT; " + idle},
		"its worker ignores SIGINT":        {command: forksTwice, daemon: `sleep 600 & echo $!; wait`},
		"it inherits an ignored SIGINT":    {command: `env --default-signal=QUIT sh -c "$0" &`, daemon: idle, ignoresSIGINT: true},
		"it leads its session":             {command: `setsid sh -c "$0" &`, daemon: idle},
	} {
		t.Run(name, func(t *testing.T) {
			job := masters.command(t, failInNewSession(c.command, c.daemon)...)
			if c.ignoresSIGINT {
				job.under("env", "--ignore-signal=INT")
			}

			assert.Equal(t, 1, job.run())
			assert.False(t, hasEnded(job.firstPid()))
		})
	}
}
