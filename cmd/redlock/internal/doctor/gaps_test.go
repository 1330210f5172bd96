package doctor

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func withhold(m *master, fact string, err error) {
	delete(m.facts, fact)
	m.unread[fact] = gap{"+config|get", err}
}

func summary(found []finding) string {
	var all []string
	for _, x := range found {
		all = append(all, x.Level+" "+x.ID)
	}
	return strings.Join(all, ", ")
}

func TestOnlyAPermanentRefusalCountsAsHidden(t *testing.T) {
	const hidden, unread = "warn hidden", "unknown unread"
	for err, want := range map[error]string{
		errOmitted:                            hidden,
		reply("ERR unknown command 'CONFIG'"): hidden,
		reply("ERR unknown command `config`, with args beginning with: `get`, `auth`, "):         hidden,
		reply("ERR Unknown subcommand or wrong number of arguments for 'DRYRUN'. Try ACL HELP."): hidden,
		reply("ERR Unsupported CONFIG parameter: appendfsync"):                                   hidden,
		reply("ERR command is not allowed"):                                                      hidden,
		reply("ERR Command is not available: 'CONFIG'"):                                          hidden,
		reply("ERR command 'config' not support for your account"):                               hidden,

		reply("NOPERM this user has no permissions to run the 'config|get' command"): unread,
		reply("WRONGPASS invalid username-password pair or user is disabled."):       unread,
		reply("MISCONF Commands that may modify the data set are disabled"):          unread,
		reply("LOADING Redis is loading the dataset in memory"):                      unread,
		reply("ERR max number of clients reached"):                                   unread,
		reply("ERR unknown command 'auth', with args beginning with: 'doctor' "):     unread,
		reply("ERR SELECT is not allowed in cluster mode"):                           unread,
		errors.New("i/o timeout"):                                                    unread,
	} {
		f := healthy(3)
		withhold(f.masters[0], "config appendfsync", err)
		assert.Equal(t, want, summary(judge(f)), err)
	}
}

func TestEveryHiddenFactIsNamedAndFailsNothing(t *testing.T) {
	for fact := range healthy(1).masters[0].facts {
		f := healthy(3)
		withhold(f.masters[1], fact, errOmitted)
		found := judge(f)
		require.Equal(t, "warn hidden", summary(found), fact)
		require.Len(t, found[0].Hidden, 1, fact)
		assert.Contains(t, found[0].Text, found[0].Hidden[0])
		assert.Equal(t, []string{"redis-1:6379"}, found[0].Nodes)
		assert.NoError(t, verdict(f, found), fact)
	}
}

func TestAHiddenFactDoesNotMaskAVisibleProblem(t *testing.T) {
	for _, c := range []struct{ hidden, fact, value, want string }{
		{"maxmemory", "maxmemory_policy", "allkeys-lru", "fail eviction, warn hidden, note loss"},
		{"connected_slaves", "role", "slave", "fail role, warn hidden"},
		{"role", "connected_slaves", "1", "warn role, warn hidden, note loss"},
		{"latencystats", "latest_fork_usec", "90000", "warn slow, warn hidden"},
		{"config no-appendfsync-on-rewrite", "config appendfsync", "everysec", "warn fsync, warn hidden"},
		{"uptime_in_seconds", "aof_enabled", "0", "warn hidden, note persistence, note records"},
	} {
		f := healthy(3)
		withhold(f.masters[0], c.hidden, errOmitted)
		f.masters[0].facts[c.fact] = c.value
		assert.Equal(t, c.want, summary(judge(f)), c.hidden)
	}
}

func TestFieldsThatINFOOmitsAreHidden(t *testing.T) {
	m := &master{facts: map[string]string{}, unread: map[string]gap{}}
	m.recordInfo("# Server\r\nrun_id:\r\nrole:master\r\ncluster_enabled:1\r\nclock:1\r\n", nil)
	assert.Equal(t, "master", m.facts["role"])
	assert.Equal(t, "cluster", m.facts["redis_mode"])
	assert.True(t, m.unread["run_id"].isHidden())
	assert.True(t, m.unread["maxmemory_policy"].isHidden())
	assert.False(t, m.has("clock"), "INFO must not replace a measurement")
}

func TestErrorRepliesLosePasswords(t *testing.T) {
	m := &master{passwords: []string{"", "hunter2"}}
	assert.Equal(t, "ERR unknown command 'auth'", m.errorText(reply("ERR unknown command 'auth', with args beginning with: 'doctor' 'hunt")))
	assert.Equal(t, "ERR bad password ***", m.errorText(reply("ERR bad password hunter2")))
}

// A wrong prefix is likelier than a wrong ACL, and granting the missing pattern would hide it.
func TestADeniedKeyIsBlamedOnThePrefix(t *testing.T) {
	f := healthy(3)
	withhold(f.masters[0], "counters", reply("NOPERM No permissions to access a key"))
	f.masters[1].denied = map[string]string{"~*": toLock}

	found := judge(f)
	require.Equal(t, "fail rights, unknown unread", summary(found))
	for _, x := range found {
		assert.Contains(t, x.Text, "-prefix")
	}
}

func TestTheAdviceToEnableTheAOFKeepsTheData(t *testing.T) {
	for _, guard := range []time.Duration{0, time.Minute} {
		f := healthy(3)
		f.guard = guard
		f.masters[0].facts["aof_enabled"] = "0"

		found := slices.DeleteFunc(judge(f), func(x finding) bool { return !strings.Contains(x.Fix, "set appendonly yes") })
		require.NotEmpty(t, found, guard)
		for _, x := range found {
			assert.Contains(t, x.Fix, "CONFIG SET appendonly yes before", x.ID)
		}
	}
}
