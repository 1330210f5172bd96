package e2e_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// guard is a -restart-guard flag as long as the TTL that fleet.command sets.
const guard = "-restart-guard=10m"

// startAged returns nodes that report an uptime of an hour, because their clock has been stepped.
func startAged(t *testing.T) fleet {
	t.Helper()
	skew.Need(t)
	clock, err := skew.New(t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { _ = clock.Close() })
	masters := fleet(process.Nodes(t, 3, process.Config{Env: clock.Env()}))
	clock.Jump(time.Hour)
	for _, s := range masters {
		eventually(t, "the uptime follows the clock", func() bool {
			info, _ := s.Do("INFO", "server")
			text, _ := info.(string)
			return regexp.MustCompile(`uptime_in_seconds:\d{4}`).MatchString(text)
		})
	}
	return masters
}

func (f fleet) restartEmpty(t *testing.T) {
	t.Helper()
	for _, s := range f {
		require.NoError(t, s.Restart(false))
	}
}

func TestTheGuardKeepsASecondJobOutAfterAMajorityRestartsEmpty(t *testing.T) {
	masters := startAged(t)
	holder := masters.command(t, "run", guard, "lock", "sh", "-c", "echo runs; exec sleep 600").start()
	holder.awaitJob(t)
	eventually(t, "every node has the key", func() bool { return masters.holds(t, "lock") == 3 })
	require.NoError(t, holder.Pause()) // so that it cannot repair the keys
	masters[:2].restartEmpty(t)

	guarded := masters.command(t, "run", guard, "lock", "echo", "overlaps")
	assert.Equal(t, 75, guarded.run(), "the third node still names the holder")
	assert.Empty(t, guarded.output())

	unguarded := masters.command(t, "run", "lock", "echo", "overlaps")
	assert.Zero(t, unguarded.run())
	assert.Equal(t, "overlaps\n", unguarded.output())
	assert.False(t, holder.hasEnded())
}

func TestARestartedMajorityIsAnOutageThatNamesTheNodes(t *testing.T) {
	masters, result, before := startAged(t), writeFile(t, ""), time.Now()
	masters[:2].restartEmpty(t)

	guarded := masters.command(t, "run", guard, "-result", result, "lock", "echo", "runs")
	assert.Equal(t, 69, guarded.run())
	assert.Empty(t, guarded.output())
	var said struct {
		Outcome string
		Nodes   []struct {
			VotesAt time.Time `json:"votes_at"`
		}
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, result)), &said))
	assert.Equal(t, "no_quorum", said.Outcome)
	require.Len(t, said.Nodes, 3)
	for i, s := range masters[:2] {
		assert.Contains(t, guarded.errors(), s.Addr()+" votes again at ")
		assert.WithinRange(t, said.Nodes[i].VotesAt, before.Add(10*time.Minute), time.Now().Add(11*time.Minute))
	}
	assert.Zero(t, said.Nodes[2].VotesAt)
}

func TestAWaitForRestartedNodesIsLoggedAndCanBeInterrupted(t *testing.T) {
	c := start(t).command(t, "run", guard, "-v", "-wait", "forever", "lock", "echo", "runs").start()
	eventually(t, "it waits", func() bool { return strings.Contains(c.errors(), "votes_at=") || c.hasEnded() })
	require.NoError(t, syscall.Kill(c.Pid(), syscall.SIGTERM))
	assert.Equal(t, int(syscall.SIGTERM)-256, c.end())
	assert.Empty(t, c.output())
}

func TestRecordsOutliveTheGuardAndCanBeRemovedFromRestartedNodes(t *testing.T) {
	masters := startAged(t)
	command := func(args ...string) *call {
		c := masters.command(t, args...)
		c.cmd.Env = append(c.cmd.Env, "REDLOCK_RESTART_GUARD=10m")
		require.Zero(t, c.run())
		return c
	}
	masters[:1].restartEmpty(t)
	first := command("once", "-keep", "1d", "lock", "echo", "runs")
	assert.Equal(t, "runs\n", first.output()+first.errors(), "cron sends no mail about a minority")
	assert.Empty(t, command("once", "-keep", "1d", "lock", "echo", "runs").output())

	inspect := command("inspect", "-json", "lock#done")
	assert.Contains(t, inspect.errors(), "node="+masters[0].Addr()+" votes_at=")
	assert.NotContains(t, inspect.errors(), masters[1].Addr())
	var said struct{ Locks []struct{ Value string } }
	require.NoError(t, json.Unmarshal([]byte(inspect.output()), &said))

	masters = start(t) // new nodes, which the restart guard excludes from voting
	for _, s := range masters {
		_, err := s.Do("SET", "lock#done", said.Locks[0].Value, "EX", "3600")
		require.NoError(t, err)
	}
	command("unlock", "-yes", "-reason", "rerun", "-token", said.Locks[0].Value, "lock#done")
	assert.Zero(t, masters.holds(t, "lock#done"))
}

func TestTheGuardNeedsInfoServer(t *testing.T) {
	denied := startAged(t)
	acl := func(rule string) {
		for _, s := range denied {
			_, err := s.Do("ACL", "SETUSER", "default", rule)
			require.NoError(t, err)
		}
	}
	acl("-info")
	disabled := fleet(process.Nodes(t, 1, process.Config{Args: []string{"--rename-command", "INFO", ""}}))
	for _, masters := range []fleet{denied, disabled} {
		for _, wait := range []string{"0", "forever"} {
			c := masters.command(t, "run", guard, "-wait", wait, "lock", "true")
			assert.Equal(t, 77, c.run())
			assert.Contains(t, c.errors(), "INFO server")
		}
	}
	acl("+info|server")
	assert.Zero(t, denied.command(t, "run", guard, "lock", "true").run())
}

func TestTheGuardReportsTwoAddressesOfOneServer(t *testing.T) {
	masters := startAged(t)
	nodes := masters[:2].urls() + "," + strings.Replace(masters[:1].urls(), "127.0.0.1", "localhost", 1)
	c := masters.command(t, "inspect", guard, "-nodes", nodes, "lock") // waits for every node
	assert.Zero(t, c.run())
	assert.Contains(t, c.errors(), "same server as")
}
