package doctor_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// startWithout returns a fleet whose servers have removed some commands, as managed services do.
func startWithout(t *testing.T, commands string, args ...string) *fleet {
	t.Helper()
	for command := range strings.FieldsSeq(commands) {
		args = append(args, "--rename-command", command, "")
	}
	config := process.Config{AppendOnly: true, Args: args}
	return start(t, config, config, config)
}

func TestSettingsBehindADisabledCONFIGAreAWarning(t *testing.T) {
	t.Parallel()
	status, found := startWithout(t, "CONFIG").examine()
	assert.Zero(t, status)
	require.Len(t, found, 1)
	assert.Equal(t, "warn hidden", found[0].Level+" "+found[0].ID)
	assert.Len(t, found[0].Nodes, 3)
	assert.Equal(t, []string{"appendfsync", "no-appendfsync-on-rewrite"}, found[0].Hidden)
	assert.Equal(t, []string{"fsync"}, found[0].Checks)
	assert.Contains(t, found[0].Fix, "provider's console")
	assert.NotContains(t, found[0].Text+found[0].Fix, "permission")
}

func TestAnEvictionPolicyFailsWithoutCONFIG(t *testing.T) {
	t.Parallel()
	f := startWithout(t, "CONFIG", "--maxmemory-policy", "allkeys-lru")
	f.yields(t, 78, "fail eviction allkeys-lru", "warn hidden appendfsync", "note loss holder")
}

func TestADisabledCommandIsNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		commands string
		status   int
		want     []string
	}{
		{"INFO", 0, []string{"warn hidden maxmemory_policy"}},
		{"TIME", 0, nil}, // INFO reports the time too
		{"TIME INFO", 0, []string{"warn hidden clock"}},
		{"HLEN", 0, []string{"warn hidden counters"}},
		{"SCAN", 0, []string{"warn hidden keys", "note copies SCAN"}},
		{"FLUSHALL", 0, nil},
		{"EVAL", 78, []string{"fail commands EVAL"}},
		{"ZADD", 0, []string{"note commands ZADD"}},
		{"PUBLISH", 0, []string{"note commands PUBLISH"}},
	} {
		t.Run(c.commands, func(t *testing.T) {
			t.Parallel()
			f := startWithout(t, c.commands)
			f.flags = append(f.flags, "-scan")
			f.yields(t, c.status, c.want...)
		})
	}
}

func TestServersWithoutLatencyTrackingHideCommandLatencies(t *testing.T) {
	t.Parallel()
	startWithout(t, "", "--latency-tracking", "no").yields(t, 0, "warn hidden latencies")
}

// The test setup needs ACL and PING, so a proxy rejects them instead of the server.
func TestAProvidersRefusalIsHiddenAndAnyOtherErrorIsUnknown(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		request, reply string
		status         int
		want           []string
	}{
		{"acl", "ERR unknown command 'acl'", 0, []string{"warn hidden ACL"}},
		{"acl", "ERR User 'locks' not found", 0, []string{"warn hidden ACL"}},
		{"acl", "ERR internal error", 78, []string{"unknown unread power"}},
		{"ping", "ERR unknown command 'ping'", 0, nil},
		{"info server", "ERR command is not allowed", 0, []string{"warn hidden balancer"}},
	} {
		t.Run(c.reply, func(t *testing.T) {
			t.Parallel()
			f := start(t)
			f.proxy(0, f.servers[0]).Add(proxy.Fault{Kind: proxy.ErrorReply, Reply: c.reply, Match: func(args []string) bool {
				return strings.HasPrefix(strings.ToLower(strings.Join(args, " ")), c.request)
			}})
			f.yields(t, c.status, c.want...)
		})
	}
}

func TestAClusterMemberThatHidesItsModeIsRejectedAsANode(t *testing.T) {
	t.Parallel()
	f := startWithout(t, "INFO")
	f.proxy(0, f.servers[0]).Add(proxy.Fault{Kind: proxy.ErrorReply, Reply: "MOVED", Commands: []string{"SET"}})
	f.yields(t, 78, "fail refused MOVED", "warn hidden redis_mode")
}

func TestAClockOffsetIsFoundWithoutTIME(t *testing.T) {
	t.Parallel()
	f, clock := startSkewed(t, "--rename-command", "TIME", "")
	clock.Jump(5 * limit)
	f.yields(t, 0, "warn offset apart")
}

// Redis echoes the arguments of an unknown command.
func TestPasswordsStayHiddenWhenAUTHIsDisabled(t *testing.T) {
	t.Parallel()
	f := startWithout(t, "HELLO AUTH")
	f.urls[0] = strings.Replace(f.urls[0], "locks:secret@", "", 1) // this node connects without AUTH, so doctor goes on to try -doctor-user
	_, found := f.examine()
	assert.True(t, slices.ContainsFunc(found, func(x finding) bool {
		return x.ID == "unread" && strings.Contains(x.Text, "unknown command 'auth'")
	}), "%+v", found)
	assert.NotContains(t, fmt.Sprint(found), "secret")
}
