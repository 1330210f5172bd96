package e2e_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed/process"
)

func TestOnceRunsAJobOnceInThePeriod(t *testing.T) {
	masters := start(t)
	once := func(args ...string) *call {
		return masters.command(t, append([]string{"once", "-keep", "1h", "lock"}, args...)...)
	}
	assert.Equal(t, 3, once("sh", "-c", "exit 3").run(), "what fails may be tried again")
	first := once("echo", "runs")
	assert.Equal(t, 0, first.run())
	assert.Equal(t, "runs\n", first.output())

	require.NoError(t, masters[0].Restart(false))
	second := once("echo", "runs")
	assert.Equal(t, 0, second.run())
	assert.Empty(t, second.output()+second.errors())
	masters.assertReleased(t)

	_, err := masters[1].Do("DEL", "lock#done")
	require.NoError(t, err)
	_, err = masters[2].Do("DEL", "lock#done")
	require.NoError(t, err)
	third := once("echo", "runs")
	assert.Equal(t, 0, third.run())
	assert.Equal(t, "runs\n", third.output(), "the record is gone")
}

func TestRecordIsThereBeforeTheLockIsReleasedAndCountsFromTheStart(t *testing.T) {
	masters := fleet(process.Nodes(t, 1, process.Config{})) // so that every quorum includes the monitored node
	monitor, err := masters[0].Monitor()
	require.NoError(t, err)
	defer monitor.Close()
	assert.Equal(t, 0, masters.command(t, "once", "-keep", "1h", "lock", "sleep", "0.3").run())

	left, err := masters[0].PTTL("lock#done")
	require.NoError(t, err)
	assert.LessOrEqual(t, left, time.Hour-300*time.Millisecond)
	commands, err := monitor.Commands()
	require.NoError(t, err)
	recorded := slices.IndexFunc(commands, func(c process.Command) bool { return slices.Contains(c.Args, "lock#done") && c.Args[0] == "set" })
	released := slices.IndexFunc(commands, func(c process.Command) bool {
		return slices.Contains(c.Args, "lock") && strings.EqualFold(c.Args[0], "del")
	})
	assert.Positive(t, recorded)
	assert.Less(t, recorded, released)
}

func TestSuccessThatCannotBeRecorded(t *testing.T) {
	masters := start(t)
	for _, s := range masters[:2] {
		_, err := s.Do("SET", "lock#done", "of another program")
		require.NoError(t, err)
	}
	c := masters.command(t, "once", "-keep", "1h", "lock", "echo", "runs")
	assert.Equal(t, 73, c.run())
	assert.Equal(t, "runs\n", c.output())
	masters.assertReleased(t)
}

func TestOnceNeedsAPeriod(t *testing.T) {
	for _, keep := range []string{"", "-keep 0s", "-keep 1s"} {
		c := fleet{}.command(t, strings.Fields("once "+keep+" lock true")...)
		assert.Equal(t, 64, c.run(), keep)
		assert.Contains(t, c.errors(), "want at least -ttl")
	}
}

func TestFailureIsRecordedIfThatIsWanted(t *testing.T) {
	masters := start(t)
	once := func(script string) *call {
		return masters.command(t, "once", "-keep", "1h", "-keep-failed", "lock", "sh", "-c", script)
	}
	assert.Equal(t, 3, once("exit 3").run())
	second := once("echo runs")
	second.cmd.Env = append(second.cmd.Env, "REDLOCK_LOG=json")
	second.cmd.Args = slices.Insert(second.cmd.Args, 2, "-v")
	assert.Equal(t, 0, second.run())
	assert.Empty(t, second.output())
	assert.Contains(t, second.errors(), `"msg":"the job has failed`)
	masters.assertReleased(t)
}
