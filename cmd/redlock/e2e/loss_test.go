package e2e_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// startDelayed starts a command whose lock is delayed, because the third node is down.
func startDelayed(t *testing.T, args ...string) *call {
	t.Helper()
	masters := start(t)
	require.NoError(t, masters[2].Kill())
	c := masters.command(t, append(args, "lock", "echo", "runs")...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_LOSS_GUARD=10m")
	c.start()
	eventually(t, "the delay is logged", func() bool { return strings.Contains(c.errors(), "delay=") || c.hasEnded() })
	require.Contains(t, c.errors(), `missing="[`+masters[2].Addr())
	require.Empty(t, c.output())
	return c
}

func TestADelayedJobRunsAndIsRecordedWhenTheNodeReturns(t *testing.T) {
	result := writeFile(t, "")
	c := startDelayed(t, "once", "-keep", "1d", "-result", result)
	c.masters[2:].restartEmpty(t)
	assert.Zero(t, c.end())
	assert.Equal(t, "runs\n", c.output())
	assert.Regexp(t, `(?s)"max_ms": \d{6},.*"missing".*`+c.masters[2].Addr(), read(t, result))
}

func TestASignalEndsTheDelayAndFreesTheLock(t *testing.T) {
	c := startDelayed(t, "run", "-held-exit", "0")
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	assert.Equal(t, int(syscall.SIGTERM)-256, c.end())
	assert.Empty(t, c.output())
	eventually(t, "the keys are deleted", func() bool { return c.masters[:2].holds(t, "lock") == 0 })
}

func TestTheLossGuardRejectsASingleNode(t *testing.T) {
	c := start(t)[:1].command(t, "run", "-loss-guard", "10m", "lock", "true")
	assert.Equal(t, 64, c.run())
	assert.Contains(t, c.errors(), "needs more than one node")
}
