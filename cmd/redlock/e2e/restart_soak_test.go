package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/node"
)

// lockingCommands are the commands that run a job, with no more than the flags that a standby needs.
var lockingCommands = map[string][]string{
	"run":  {"run", "-wait", "forever", "lock"},
	"once": {"once", "-keep", "1h", "-wait", "forever", "lock"},
}

// startPair starts a holder and then a standby, both with default flags.
func (f fleet) startPair(t *testing.T, command []string, holderJob, standbyJob string) (holder, standby *call) {
	t.Helper()
	holder = f.withDefaults(t, slices.Concat(command, []string{"sh", "-c", holderJob})...).start()
	holder.awaitJob(t)

	standby = f.withDefaults(t, slices.Concat(command, []string{"sh", "-c", standbyJob})...).start()
	eventually(t, "the standby is in the queue", func() bool {
		return slices.ContainsFunc(f, func(s *process.Server) bool {
			exists, _ := s.Do("EXISTS", "lock"+node.QueueSuffix)
			return exists == int64(1)
		})
	})
	return holder, standby
}

func TestSoakAJobSurvivesARollingRestartWithoutPersistence(t *testing.T) {
	soak.Only(t)
	for name, command := range lockingCommands {
		for _, count := range []int{3, 5} {
			t.Run(fmt.Sprintf("%s on %d nodes", name, count), func(t *testing.T) {
				t.Parallel()
				masters := fleet(process.Nodes(t, count, process.Config{}))
				finish := filepath.Join(t.TempDir(), "finish")
				job := fmt.Sprintf("echo runs; until test -e '%s'; do sleep 0.1; done", finish)
				holder, standby := masters.startPair(t, command, job, "echo runs")

				for _, s := range masters {
					require.NoError(t, s.Kill())
					time.Sleep(time.Second)
					require.NoError(t, s.Restart(false))
					time.Sleep(time.Second)
				}
				assert.Equal(t, count, masters.holds(t, "lock"))
				assert.Empty(t, standby.output(), "the standby has started")

				require.NoError(t, os.WriteFile(finish, nil, 0o600))
				assert.Zero(t, holder.end())
				assert.Zero(t, standby.end())
				assert.Equal(t, name == "run", standby.output() != "", "only run repeats a job that has succeeded")
			})
		}
	}
}

func TestSoakAStandbyWaitsForTheJobToStopAfterAllNodesRestart(t *testing.T) {
	soak.Only(t)
	for name, command := range lockingCommands {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			masters := start(t)
			stopped := filepath.Join(t.TempDir(), "stopped")
			job := fmt.Sprintf(`trap "sleep 4; touch '%s'; exit 1" TERM; echo runs; while :; do sleep 0.1; done`, stopped)
			holder, standby := masters.startPair(t, command, job, fmt.Sprintf("echo runs; test -e '%s'", stopped))

			for _, s := range masters {
				require.NoError(t, s.Kill())
			}
			masters.restartEmpty(t)

			assert.Equal(t, 76, holder.end())
			assert.Zero(t, standby.end(), "the standby has started before the job had stopped")
			assert.Equal(t, "runs\n", standby.output())
		})
	}
}

// withDefaults is like command, with the default TTL and timeouts.
func (f fleet) withDefaults(t *testing.T, args ...string) *call {
	t.Helper()
	c := f.command(t, args...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=", "REDLOCK_CONNECT_TIMEOUT=")
	return c
}
