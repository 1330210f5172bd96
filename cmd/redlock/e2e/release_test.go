package e2e_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

const cannotRelease = "cannot release the lock"

// startStoppable runs a job under the lock "lock". endJob makes the job exit with status 3, and waits
// until it has.
func (f fleet) startStoppable(t *testing.T, flags ...string) (c *call, endJob func()) {
	t.Helper()
	stop := filepath.Join(t.TempDir(), "stop")
	job := []string{"lock", "sh", "-c", `echo $$; until [ -e "$0" ]; do sleep 0.01; done; exit 3`, stop}
	c = f.command(t, slices.Concat([]string{"run"}, flags, job)...).start()
	c.awaitJob(t)
	return c, func() {
		require.NoError(t, os.WriteFile(stop, nil, 0o600))
		eventually(t, "the job has ended", func() bool { return hasEnded(strings.TrimSpace(c.output())) })
	}
}

// endJobDuringOutage kills all nodes of a running job, and ends the job. The nodes keep their keys.
func endJobDuringOutage(t *testing.T, flags ...string) *call {
	t.Helper()
	masters := fleet(process.Nodes(t, 3, process.Config{AppendOnly: true}))
	c, endJob := masters.startStoppable(t, flags...)
	for _, s := range masters {
		require.NoError(t, s.Kill())
	}
	endJob()
	return c
}

func TestTheLockIsReleasedAfterAnOutageAtTheEndOfTheJob(t *testing.T) {
	t.Parallel()
	c := endJobDuringOutage(t)
	time.Sleep(2 * time.Second) // the outage, which outlasts the second that a hurried exit allows
	for _, s := range c.masters {
		require.NoError(t, s.Restart(true))
	}
	assert.Equal(t, 3, c.end())
	assert.NotContains(t, c.errors(), cannotRelease)
	c.masters.assertReleased(t)
}

// endJobAfterASecondFailure starts a job while node 0 is down, kills node 1, and ends the job. The key
// on node 1 blocks the lock for as long as node 0 stays down. The command must notice the second
// failure within a second, so only soak tests may call this function.
func endJobAfterASecondFailure(t *testing.T) *call {
	t.Helper()
	masters := fleet(process.Nodes(t, 3, process.Config{AppendOnly: true}))
	require.NoError(t, masters[0].Kill())
	c, endJob := masters.startStoppable(t, "-connect-timeout=1h")
	require.NoError(t, masters[1].Kill())
	endJob()
	return c
}

func TestSoakTheLockIsReleasedOnANodeThatReturnsWhileAnotherStaysDown(t *testing.T) {
	soak.Only(t)
	c := endJobAfterASecondFailure(t)
	time.Sleep(2500 * time.Millisecond) // the outage, which outlasts the second that a hurried exit allows
	require.NoError(t, c.masters[1].Restart(true))

	assert.Equal(t, 3, c.end())
	assert.NotContains(t, c.errors(), cannotRelease)
	assert.Zero(t, c.masters[1:].holds(t, "lock"))
}

func TestSoakAKeyThatBlocksTheLockOnOneNodeCausesAWarning(t *testing.T) {
	soak.Only(t)
	c := endJobAfterASecondFailure(t)
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))

	assert.Equal(t, 3, c.end())
	assert.Contains(t, c.errors(), cannotRelease)
}

func TestTheReleaseIsNotRetriedForLongIfTheJobNeverStarted(t *testing.T) {
	t.Parallel()
	masters := start(t)
	for _, s := range masters {
		require.NoError(t, sending("ACL", "SETUSER", "default", "-eval", "-evalsha")(s))
	}
	program := filepath.Join(t.TempDir(), "program")
	require.NoError(t, os.WriteFile(program, []byte("#!/no/such/interpreter\n"), 0o700)) //nolint:gosec // a job must be executable
	c := masters.command(t, "run", "-connect-timeout=1h", "lock", program)
	assert.Equal(t, 127, c.run())
	assert.Contains(t, c.errors(), cannotRelease)
}

func TestASignalEndsTheRetriesOfTheReleaseAndKeepsTheStatus(t *testing.T) {
	t.Parallel()
	c := endJobDuringOutage(t, "-connect-timeout=1h")
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	assert.Equal(t, 3, c.end())
	assert.Contains(t, c.errors(), cannotRelease)
}

// defaultTimeouts undoes the long timeouts that fleet.command sets.
var defaultTimeouts = []string{"-node-timeout=0s", "-connect-timeout=5s"}

// An outage is a fault of one server, and its repair.
type outage struct{ begin, end func(*process.Server) error }

var outages = map[string]outage{
	"killed": {(*process.Server).Kill, func(s *process.Server) error { return s.Restart(true) }},
	"paused": {(*process.Server).Pause, (*process.Server).Resume},
	// No master can listen on port 0, so the server stays read-only and keeps its keys.
	"demoted": {sending("REPLICAOF", "127.0.0.1", "0"), sending("REPLICAOF", "NO", "ONE")},
}

func sending(args ...string) func(*process.Server) error {
	return func(s *process.Server) error {
		_, err := s.Do(args...)
		return err
	}
}

func TestSoakTheLockIsFreeWithinASecondOfAnOutageAtTheRelease(t *testing.T) {
	soak.Only(t)
	for name, o := range outages {
		t.Run(name, func(t *testing.T) {
			masters, timing := fleet(process.Nodes(t, 3, process.Config{AppendOnly: true})), soak.Begin(t)
			c, endJob := masters.startStoppable(t, defaultTimeouts...)
			for _, s := range masters {
				require.NoError(t, o.begin(s))
			}
			endJob()
			time.Sleep(3 * time.Second)
			for _, s := range masters {
				require.NoError(t, o.end(s))
			}
			over := time.Now()
			assert.Equal(t, 3, c.end())
			t.Log("exited after", time.Since(over))
			assert.Less(timing, time.Since(over), time.Second)
			assert.LessOrEqual(timing, masters.holds(t, "lock"), 1)
			assert.NotContains(timing, c.errors(), cannotRelease)
		})
	}
}

func TestSoakAnOutageThatOutlastsTheConnectTimeoutCausesOnlyAWarning(t *testing.T) {
	soak.Only(t)
	c := endJobDuringOutage(t, "-node-timeout=1s", "-connect-timeout=2s")
	assert.Equal(t, 3, c.end())
	assert.Contains(t, c.errors(), cannotRelease)
}

func TestSoakAFailedMinorityIsNotRetriedAtTheRelease(t *testing.T) {
	soak.Only(t)
	for name, o := range outages {
		t.Run(name, func(t *testing.T) {
			masters, timing := start(t), soak.Begin(t)
			c, endJob := masters.startStoppable(t, defaultTimeouts...)
			require.NoError(t, o.begin(masters[0]))
			defer o.end(masters[0]) //nolint:errcheck // it only lets a paused server stop quickly
			endJob()
			ended := time.Now()
			assert.Equal(t, 3, c.end())
			t.Log("exited after", time.Since(ended))
			assert.Less(timing, time.Since(ended), 500*time.Millisecond)
		})
	}
}
