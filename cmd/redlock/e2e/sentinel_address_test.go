package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/sentinel"
)

// A nodeList is a value of REDLOCK_NODES.
type nodeList string

// command is like fleet.command. The line is split at spaces.
func (nodes nodeList) command(t *testing.T, line string) *call {
	t.Helper()
	c := fleet{}.command(t, strings.Fields(line)...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODES="+string(nodes), "REDLOCK_TTL=10m", "REDLOCK_NODE_TIMEOUT=20s", "REDLOCK_CONNECT_TIMEOUT=1m")
	return c
}

// run checks the exit status of a command, and returns all that it has printed.
func (nodes nodeList) run(t *testing.T, status int, line string) string {
	t.Helper()
	c := nodes.command(t, line)
	require.Equal(t, status, c.run(), line)
	return c.output() + c.errors()
}

// hold starts a job that holds the lock "lock" until the result is called. That function checks that
// the job has kept its lock.
func (nodes nodeList) hold(t *testing.T) (finish func()) {
	t.Helper()
	done := filepath.Join(t.TempDir(), "done")
	holder := nodes.command(t, "run -owner holder lock sh -c")
	holder.cmd.Args = append(holder.cmd.Args, `echo started; until [ -e "$0" ]; do sleep 0.02; done`, done)
	holder.start().awaitJob(t)

	return func() {
		t.Helper()
		require.NoError(t, os.WriteFile(done, nil, 0o600))
		assert.Zero(t, holder.end())
	}
}

// useEveryCommand runs a new job of the given name, and checks that master has its keys.
func (nodes nodeList) useEveryCommand(t *testing.T, name string, master *process.Server) {
	t.Helper()
	assert.Contains(t, nodes.run(t, 0, "run "+name+" echo ran"), "ran")
	assert.Contains(t, nodes.run(t, 0, "once -period 8760h -tz UTC "+name+" echo ran"), "ran")
	assert.NotContains(t, nodes.run(t, 0, "once -period 8760h -tz UTC "+name+" echo again"), "again")
	assert.Regexp(t, name+" +ok", nodes.run(t, 0, "status"))
	assert.Contains(t, nodes.run(t, 0, "doctor -watch 50ms"), "master "+master.Addr())

	crashed := nodes.command(t, "run -owner crashed "+name+" sh -c")
	crashed.cmd.Args = append(crashed.cmd.Args, "echo $REDLOCK_TOKEN; sleep 600")
	crashed.start().awaitJob(t)
	require.NoError(t, crashed.Kill())
	assert.Equal(t, 1, fleet{master}.holds(t, name))

	inspect := nodes.command(t, "inspect "+name)
	inspect.run()
	assert.Contains(t, inspect.output(), "crashed")
	nodes.run(t, 0, "unlock -yes -reason test -even-if-alive -delay 10ms -token "+strings.TrimSpace(crashed.output())+"/crashed "+name)
	eventually(t, "the key is gone", func() bool { return fleet{master}.holds(t, name) == 0 })
}

// awaitReplication waits until the group's replica has all writes.
func awaitReplication(t *testing.T, g *sentinel.Group) {
	t.Helper()
	fleet{g.Master}.do(t, "SET replicated yes EX 600")
	eventually(t, "the replica has the last write", func() bool { return fleet{g.Replica}.holds(t, "replicated") == 1 })
}

func TestEveryCommandFollowsASentinelGroupFromItsAddress(t *testing.T) {
	g := sentinel.Start(t, process.Config{AppendOnly: true})
	spare := g.StartSentinel()
	nodes := nodeList(g.URL(spare, g.Sentinel))
	nodes.useEveryCommand(t, "before", g.Master)

	require.NoError(t, spare.Kill())
	nodes.useEveryCommand(t, "degraded", g.Master)
	assert.Regexp(t, "WARN +A0 sentinels .*"+spare.Addr(), nodes.run(t, 0, "doctor -watch 50ms"))

	awaitReplication(t, g)
	g.Failover()
	nodes.useEveryCommand(t, "after", g.Replica)
	assert.Regexp(t, "before +ok", nodes.run(t, 0, "status"))
}

func TestAJobSurvivesAPlannedFailover(t *testing.T) {
	g := sentinel.Start(t, process.Config{})
	nodes := nodeList(g.URL(g.Sentinel))
	finish := nodes.hold(t)

	awaitReplication(t, g)
	g.Failover()
	g.Demote()
	nodes.run(t, 75, "run lock true")

	finish()
	assert.Zero(t, fleet{g.Replica}.holds(t, "lock"))
}

func TestThreeSentinelGroupsAreThreeNodes(t *testing.T) {
	var groups []*sentinel.Group
	var urls []string
	for _, name := range []string{"a", "b", "c"} {
		g := sentinel.StartNamed(t, name, process.Config{AppendOnly: true})
		groups, urls = append(groups, g), append(urls, g.URL(g.Sentinel))
	}
	nodes := nodeList(strings.Join(urls, ","))

	client, err := redlock.Open(urls, nil)
	require.NoError(t, err)
	defer client.Close()
	assert.Regexp(t, "3 of 3 nodes reachable.*fingerprint "+client.Fingerprint(), nodes.run(t, 0, "doctor -watch 50ms"))

	// The failure of one group must not keep the commands from using the others.
	require.NoError(t, groups[0].Sentinel.Kill())
	nodes.run(t, 0, "once -period 8760h -tz UTC job true")
	assert.Regexp(t, "job +ok", nodes.run(t, 0, "status job"))
	assert.Contains(t, nodes.run(t, 78, "doctor -watch 50ms"), "2 of 3 nodes reachable")

	again := groups[1].URL(groups[1].StartSentinel())
	for _, line := range []string{
		"run -nodes " + urls[1] + "," + urls[2] + "," + again + " lock true",
		"doctor -nodes " + urls[1] + " -nodes " + urls[2] + " -nodes " + again,
	} {
		assert.Contains(t, nodes.run(t, 64, line), "same master_name")
	}
}

func TestAFailoverClientAndTheCommandExcludeEachOther(t *testing.T) {
	g := sentinel.Start(t, process.Config{})
	nodes := nodeList(g.URL(g.Sentinel))
	failover := redis.NewFailoverClient(g.Options())
	defer failover.Close()
	client, err := redlock.NewFromClients([]*redis.Client{failover}, &redlock.Options{NodeTimeout: 20 * time.Second})
	require.NoError(t, err)
	defer client.Close()

	finish := nodes.hold(t)
	_, err = client.TryAcquire(t.Context(), "lock", 10*time.Minute)
	require.ErrorIs(t, err, redlock.ErrHeld)
	finish()

	_, err = client.TryAcquire(t.Context(), "lock", 10*time.Minute)
	require.NoError(t, err)
	nodes.run(t, 75, "run lock true")
}

func TestASentinelAddressHasTLSAndTwoPasswordsThatAreNeverShown(t *testing.T) {
	dir := t.TempDir()
	authority, err := process.NewAuthority(dir)
	require.NoError(t, err)
	g := sentinel.Start(t, process.Config{TLS: authority, AppendOnly: true})
	fleet{g.Master}.do(t, "CONFIG SET requirepass master-secret")
	fleet{g.Sentinel}.do(t, "ACL SETUSER default >sentinel-secret")

	bare := g.URL(g.Sentinel)
	ofSentinel := strings.Replace(bare, "://", "://:sentinel-secret@", 1)
	const ofMaster = "&password=master-secret"
	file := func(password string) string { return " -password-file " + writeFile(t, password+"\n") }
	byName := strings.Replace(ofSentinel, "127.0.0.1", "localhost", 1) // the certificate lacks this name

	for _, tc := range []struct {
		flags   string
		refusal string // empty if the commands succeed
	}{
		{flags: ofSentinel + ofMaster},
		{flags: ofSentinel + file("master-secret")},
		{flags: bare + ofMaster + file("sentinel-secret")},
		{flags: bare + ofMaster, refusal: "NOAUTH.*before the @"},
		{flags: bare + file("master-secret"), refusal: "WRONGPASS.*before the @.*password=\\)"},
		{flags: ofSentinel + "&username=locks", refusal: "password= in (an|the) address"},
		{flags: ofSentinel, refusal: "password= in (an|the) address"},
		{flags: strings.Replace(ofSentinel, "=locks", "=other", 1) + ofMaster, refusal: "no master has this master_name"},
		{flags: byName + ofMaster, refusal: "certificate.*localhost"},
	} {
		for _, line := range []string{"run %s lock true", "once -period 8760h -tz UTC %s job true", "status %s", "doctor -watch 50ms %s"} {
			line = fmt.Sprintf(line, "-ca "+filepath.Join(dir, "cert.pem")+" -nodes "+tc.flags)
			c := nodeList("").command(t, line)
			assert.Equal(t, tc.refusal == "", c.run() == 0, line)

			printed := c.output() + c.errors()
			assert.Regexp(t, tc.refusal, printed, line)
			assert.NotContains(t, printed, "-secret", line)
		}
	}
}

func TestOnePasswordFileServesAGroupWhoseSentinelsNeedNoPassword(t *testing.T) {
	g := sentinel.Start(t, process.Config{})
	fleet{g.Master}.do(t, "CONFIG SET requirepass secret")
	file := writeFile(t, "secret\n")

	nodeList(g.URL(g.Sentinel)).run(t, 0, "run -password-file "+file+" lock true")
}

func TestAPrintedCommandOmitsThePasswordInAQuery(t *testing.T) {
	g := sentinel.Start(t, process.Config{})
	url := g.URL(g.Sentinel) + "&password=secret"
	nodes := nodeList(url)
	defer nodes.hold(t)()

	for line, want := range map[string]string{
		"unlock lock":                      "-token",
		"unlock -nodes " + url + " lock":   "${NODES:?",
		"doctor " + url:                    "password=***",
		"run -nodes " + url + " " + url:    "another node",
		"run -ttl " + url + " lock true":   "password=***",
		"doctor -watch 50ms -nodes " + url: "the command line contains passwords",
	} {
		c := nodes.command(t, line)
		c.run()
		assert.Contains(t, c.output()+c.errors(), want, line)
		assert.NotContains(t, c.output()+c.errors(), "=secret", line)
	}
}

func TestDoctorReportsTheSettingsOfASentinelGroup(t *testing.T) {
	g := sentinel.Start(t, process.Config{AppendOnly: true})
	nodes := nodeList(g.URL(g.Sentinel))
	fleet{g.Master}.do(t, "CONFIG SET repl-diskless-sync-delay 5")

	report := nodes.run(t, 0, "doctor -watch 50ms -ttl 3s")
	for _, problem := range []string{"fewer than two replicas", "min-replicas-to-write is 0", "repl-diskless-sync-delay is not 0", "TTL is below 4s"} {
		assert.Regexp(t, "WARN +A2 failover .*"+problem, report)
	}

	fleet{g.Master}.do(t, "CONFIG SET repl-diskless-sync-delay 0")
	host, port, _ := strings.Cut(g.Master.Addr(), ":")
	fleet(process.Nodes(t, 1, process.Config{})).do(t, "REPLICAOF "+host+" "+port)
	eventually(t, "the master has two replicas", func() bool {
		info, err := g.Master.Do("INFO", "replication")
		return err == nil && strings.Contains(fmt.Sprint(info), "connected_slaves:2")
	})
	fleet{g.Master}.do(t, "CONFIG SET min-replicas-to-write 1")
	assert.NotContains(t, nodes.run(t, 0, "doctor -watch 50ms"), "A2 failover")

	foreign := sentinel.Start(t, process.Config{}).Sentinel
	assert.Regexp(t, "FAIL +A0 sentinels .*different masters", nodeList(g.URL(g.Sentinel, foreign)).run(t, 78, "doctor -watch 50ms"))
}
