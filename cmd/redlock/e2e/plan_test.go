package e2e_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

func TestMastersAreMeasured(t *testing.T) {
	servers := start(t)
	nodes := servers.urls()
	status, out, errs := apptest.Run("plan", "-connect-timeout", "1m", "-json", "-nodes", nodes)
	require.Zero(t, status, errs)
	var p struct {
		Timeout int `json:"node_timeout_ms"`
		Run     struct {
			TTL int `json:"ttl_ms"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(out), &p))
	assert.GreaterOrEqual(t, p.Timeout, 5)
	assert.GreaterOrEqual(t, p.Run.TTL, 25000)

	require.NoError(t, servers[0].Kill())
	status, _, errs = apptest.Run("plan", "-connect-timeout", "1m", "-nodes", nodes)
	require.Zero(t, status, errs)
	require.NoError(t, servers[1].Kill())
	status, _, errs = apptest.Run("plan", "-connect-timeout", "1m", "-nodes", nodes)
	assert.Equal(t, 69, status)
	assert.Contains(t, errs, "1 of 3")
}

func TestPlanPredictsTheCommandsThatRunExecutes(t *testing.T) {
	const flags = " -ttl 30m -restart-guard 30m -node-timeout 30s"
	_, out, _ := apptest.Run(strings.Fields("plan -json -rtt 2ms -job 1s" + flags)...)
	var p struct {
		Fleets []struct{ Run struct{ Job cost.Count } }
	}
	require.NoError(t, json.Unmarshal([]byte(out), &p))

	servers := startAged(t)[:1] // one node, because a short job may not wait for the slowest of several
	monitor, err := servers[0].Monitor()
	require.NoError(t, err)
	defer monitor.Close()

	// Like the planned job of 1 s, this job lasts until its lock is watched.
	finish := filepath.Join(t.TempDir(), "finish")
	args := append(strings.Fields("run"+flags+" lock sh -c"), `until [ -e "$0" ]; do sleep 0.01; done`, finish)
	job := servers.command(t, args...).start()
	eventually(t, "the read that starts the watch", func() bool {
		commands, _ := monitor.Commands() // an error is reported below
		return slices.ContainsFunc(commands, func(c process.Command) bool { return c.Args[0] == "get" })
	})
	require.NoError(t, os.WriteFile(finish, nil, 0o600))
	require.Zero(t, job.end())

	commands, err := monitor.Commands()
	require.NoError(t, err)
	// A stall of the machine can add a PING.
	commands = slices.DeleteFunc(commands, func(c process.Command) bool { return c.Args[0] == "ping" })
	assert.Len(t, commands, p.Fleets[0].Run.Job.Executed)
}

// Flags are validated before the job is looked up. Acquiring a lock within the planned node
// timeout is left to TestSoakPlanPrintsALineThatRuns.
func TestPlanPrintsALineWithValidFlags(t *testing.T) {
	for _, args := range plannedCommands(t, "no-such-job") {
		assert.Equal(t, 127, fleet{}.command(t, args...).run(), args)
	}
}

func TestSoakPlanPrintsALineThatRuns(t *testing.T) {
	soak.Only(t)
	for _, args := range plannedCommands(t, "true") {
		c := startAged(t).command(t, args...)
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODE_TIMEOUT=") // the line relies on the default
		timing := soak.Begin(t)
		assert.Equal(timing, 0, c.run(), args)
	}
}

// plannedCommands returns the arguments that redlock plan suggests for several requirements.
func plannedCommands(t *testing.T, job string) (commands [][]string) {
	t.Helper()
	for _, wishes := range []string{"-grace 1m -crash-wait 5m", "-grace 20s -outage 1s", "-grace 100ms"} {
		status, out, errs := apptest.Run(strings.Fields("plan -rtt 2ms/15ms " + wishes)...)
		require.Zero(t, status, errs)
		_, line, ok := strings.Cut(out, "\nredlock ")
		require.True(t, ok)
		require.NotContains(t, strings.TrimSpace(line), "\n", `only the last line may start with "redlock"`)
		commands = append(commands, strings.Fields(strings.NewReplacer("NAME", "lock", "COMMAND", job).Replace(line)))
	}
	return commands
}
