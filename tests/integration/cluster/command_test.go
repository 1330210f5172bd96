package cluster_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// A commandLine runs the redlock binary on a list of nodes.
type commandLine struct {
	*testing.T
	program string
	nodes   []string
}

func (c commandLine) on(nodes ...string) commandLine { c.nodes = nodes; return c }

// buildCommand starts to build the redlock binary. It returns its path, and a function that waits
// for the build.
func buildCommand(t *testing.T) (program string, await func()) {
	program = filepath.Join(t.TempDir(), "redlock")
	build := exec.CommandContext(t.Context(), "go", "build", "-C", "../../..", "-buildvcs=false", "-ldflags=-s", "-o", program, "./cmd/redlock")
	build.Stderr = os.Stderr
	require.NoError(t, build.Start())
	return program, func() { require.NoError(t, build.Wait()) }
}

// run returns the exit status of a command, and both output streams.
func (c commandLine) run(args ...string) (status int, output string) {
	cmd := exec.Command(c.program, args...)
	cmd.Env = append(os.Environ(), "REDLOCK_NODES="+strings.Join(c.nodes, ","), "REDLOCK_PREFIX=app:", "REDLOCK_TTL=10m", "REDLOCK_NODE_TIMEOUT=20s")
	out, _ := cmd.CombinedOutput()
	return cmd.ProcessState.ExitCode(), string(out)
}

// exits checks the exit status of a command, and returns both output streams.
func (c commandLine) exits(want int, args ...string) string {
	c.Helper()
	status, output := c.run(args...)
	require.Equal(c, want, status, "%q: %s", args, output)
	return output
}

// doctor returns the findings as "LEVEL ID", each with its nodes, text and fix. New servers
// without an append-only file always fail the restart check.
func (c commandLine) doctor(args ...string) map[string]string {
	c.Helper()
	var report struct {
		Findings []struct {
			ID, Level, Text, Fix string
			Nodes                []string
		}
	}
	require.NoError(c, json.Unmarshal([]byte(c.exits(78, append([]string{"doctor", "-json", "-watch=50ms"}, args...)...)), &report))
	found := map[string]string{}
	for _, f := range report.Findings {
		found[f.Level+" "+f.ID] += fmt.Sprint(f.Nodes, f.Text, f.Fix)
	}
	return found
}

func (c commandLine) client() *redlock.Client {
	client, err := redlock.Open(c.nodes, &redlock.Options{KeyPrefix: "app:", NodeTimeout: fixture.Timeout})
	require.NoError(c, err)
	c.Cleanup(func() { _ = client.Close() })
	return client
}

func (c *testCluster) lockIn(shard int) string {
	return strings.TrimPrefix(c.nameIn(shard, "app:job"), "app:")
}

// jobIn returns a job name whose hash tag puts both its lock and its records in the given shard.
func (c *testCluster) jobIn(shard int) string { return "{" + c.nameIn(shard, "job") + "}" }

func TestTheCommandWorksOnClusters(t *testing.T) {
	t.Parallel()
	program, awaitBuild := buildCommand(t)
	tests := []struct {
		name string
		run  func(cli commandLine, a, b *testCluster)
	}{
		{"locks and jobs work on every shard with TLS and a password file", locksAndJobsWork},
		{"a master that imports its first slot is scanned", importingMasterIsScanned},
		{"a dead shard is named and the other shards are repaired", deadShardIsNamed},
		{"repair keeps tokens ordered", repairKeepsTokensOrdered},
		{"a server that has taken a master's address is not read", strangerIsNotRead},
		{"a replaced master without an address is not scanned", masterWithoutAddressIsNotScanned},
		{"doctor counts a Cluster once and checks every master", doctorChecksEveryMaster},
	}
	var configs []clusterConfig
	for range tests {
		configs = append(configs, clusterConfig{masters: 2}, clusterConfig{masters: 1})
	}
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	configs[0].tls = authority
	configs[len(configs)-4].replicas = 1
	configs[len(configs)-2].replicas = 1
	configs[len(configs)-1].args = []string{"--rename-command", "ASKING", ""}
	clusters := startClusters(t, configs...)
	awaitBuild()
	for i, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			a, b := clusters[2*i], clusters[2*i+1]
			a.t, b.t = t, t
			test.run(commandLine{t, program, []string{a.url()}}, a, b)
		})
	}
}

func locksAndJobsWork(cli commandLine, a, _ *testCluster) {
	password := filepath.Join(cli.TempDir(), "password")
	require.NoError(cli, os.WriteFile(password, []byte("secret\n"), 0o600))
	ca := filepath.Join(cli.TempDir(), "ca")
	require.NoError(cli, os.WriteFile(ca, a.config.tls.PEM, 0o600))
	for _, s := range a.servers() {
		for _, user := range []string{"locks", "doctor"} {
			_, err := s.Process.Do(recipe.SetUser(cli.T, user, ">secret", "resetkeys", "~app:*")...)
			require.NoError(cli, err)
		}
	}
	cli = cli.on(strings.Replace(a.url(), "//", "//locks@", 1))
	exits := func(want int, command string, args ...string) string {
		return cli.exits(want, append([]string{command, "-ca", ca, "-password-file", password}, args...)...)
	}
	token := strings.Repeat("ab", 20) + "/gone"
	for shard, master := range a.masters {
		name, job := a.lockIn(shard), a.jobIn(shard)
		assert.Equal(cli, "ran\n", exits(0, "run", name, "echo", "ran"))
		assert.Equal(cli, "ran\n", exits(0, "once", "-period=month", job, "echo", "ran"))
		exits(0, "skip", "-for=next", "-reason=holiday", job)
		assert.Contains(cli, exits(0, "status", job), "holiday")
		assert.Contains(cli, exits(0, "status"), job)
		assert.Contains(cli, exits(0, "inspect", job), job+"#done:")
		assert.Contains(cli, exits(0, "status", "-period=month", job), "holiday")
		assert.Contains(cli, exits(0, "forget", "-yes", "-force", job), "Keys deleted: 4.")
		exits(1, "status", "-period=month", job)

		master.Do("SET", "app:"+name, token, "PX", 600_000)
		master.Do("ZADD", cluster.QueueKey("app:"+name), 1, "first", 2, "second")
		assert.Regexp(cli, `"name": "`+name+`"[^}]*"waiting": 2`, exits(0, "inspect", "-all", "-json"))
		master.Do("DEL", cluster.QueueKey("app:"+name))
		exits(0, "unlock", "-token", token, "-yes", "-reason=test", "-even-if-alive", "-delay=1ms", name)
		assert.NotEqual(cli, token, master.Do("EVAL", "return redis.call('GET', KEYS[1]) or ''", 1, "app:"+name))
	}
	assert.Contains(cli, exits(64, "unlock", "-token", token, "-yes", "-reason=test", "job (waiting):000001"), "reserved")
	exits(0, "repair")
	found := cli.doctor("-ca", ca, "-password-file", password, "-doctor-user", "doctor:secret", "-scan")
	for _, id := range []string{"unknown unread", "fail rights", "note queues", "note fencing"} {
		assert.NotContains(cli, found, id)
	}
	second := "shard " + a.masters[1].Process.SecureAddr()
	a.masters[1].Do("ACL", "SETUSER", "locks", "-asking", "-cluster|nodes")
	assert.Contains(cli, exits(77, "inspect", "-all"), second)
	assert.Regexp(cli, second+`\].*\+asking`, cli.doctor("-ca", ca, "-password-file", password)["fail rights"])
}

func importingMasterIsScanned(cli commandLine, a, _ *testCluster) {
	job, empty := a.jobIn(0), a.addMaster()
	cli.exits(0, "once", "-period=month", job, "true")
	a.masters[0].Do("SET", "app:"+job, "foreign", "PX", 600_000)
	m := a.beginMigration(job, a.masters[0], empty)
	for _, key := range a.masters[0].Do("KEYS", "*").([]any) {
		m.move(key.(string))
	}
	assert.Contains(cli, cli.exits(0, "inspect", "-all", "-json"), `"name": "`+job+`"`)
	assert.Contains(cli, cli.exits(0, "status"), job)
	found := cli.doctor("-scan")
	assert.Contains(cli, found["warn migrating"], "shard "+empty.String())
	assert.Empty(cli, found["fail refused"]+found["unknown unread"])
	empty.Down()
	assert.Contains(cli, cli.exits(69, "inspect", "-all"), "shard "+empty.String())
}

func deadShardIsNamed(cli commandLine, a, b *testCluster) {
	plain, dead := fixture.StartProcesses(cli, 1, process.Config{})[0].String(), "shard "+a.masters[0].String()
	for shard := range a.masters {
		cli.on(b.url()).exits(0, "once", "-period=month", a.jobIn(shard), "true")
	}
	a.masters[0].Down()
	assert.Contains(cli, cli.exits(69, "inspect", "-all"), dead)
	assert.Contains(cli, cli.exits(69, "status"), dead)
	assert.Contains(cli, cli.exits(69, "status", "-period=month", a.jobIn(0)), dead)
	assert.Contains(cli, cli.exits(69, "plan"), "only 0 of 1 nodes")
	assert.Contains(cli, cli.doctor()["fail reach"], dead)

	cli = cli.on(a.url(), b.url(), plain)
	assert.Contains(cli, cli.doctor()["fail reach"], dead)
	assert.Contains(cli, cli.exits(69, "repair"), dead)
	assert.Len(cli, a.masters[1].Do("KEYS", "*#done:*"), 1)
	assert.Regexp(cli, "less redundancy.*"+dead, cli.exits(0, "run", a.lockIn(0), "true"))
}

func strangerIsNotRead(cli commandLine, a, _ *testCluster) {
	job, shard := a.jobIn(0), "shard "+a.masters[0].String()
	cli.exits(0, "once", "-period=month", job, "true")
	stranger := a.masters[0].yieldAddress(cli.T, strangers["a standalone server"])
	for _, args := range [][]string{
		{"once", "-period=month", job, "echo", "repeated"}, {"inspect", "-all"}, {"inspect", job}, {"status"}, {"status", job}, {"repair"},
	} {
		assert.Contains(cli, cli.exits(69, args...), "did not prove that it belongs to the Cluster", args)
	}
	assert.Regexp(cli, shard+".*did not prove", cli.doctor()["fail reach"])
	assertUnused(cli.T, stranger)
}

func masterWithoutAddressIsNotScanned(cli commandLine, a, _ *testCluster) {
	job := a.jobIn(1)
	cli.exits(0, "once", "-period=month", job, "true")
	a.masters[0].Down()
	require.NoError(cli, os.Remove(filepath.Join(a.masters[0].Process.Dir(), "nodes.conf")))
	a.masters[0].Up() // with a new ID
	a.replicas[0].Do("CLUSTER", "FAILOVER", "TAKEOVER")
	leftover := regexp.MustCompile(`(?m)^` + a.masters[0].id + ` :0@0\S* master,noaddr .*connected$`)
	for _, s := range []*server{a.masters[1], a.replicas[0]} {
		waitUntil(cli.T, "the old master has neither an address nor slots", func() bool { return leftover.MatchString(s.text("CLUSTER", "NODES")) })
	}
	assert.Contains(cli, cli.exits(0, "status"), job)
	assert.Contains(cli, cli.exits(0, "inspect", "-all"), job)
	cli.exits(0, "repair")
	found := cli.doctor()
	assert.NotContains(cli, found, "fail reach")
	assert.Contains(cli, found["unknown membership"], "seed "+a.masters[0].String())
}

func repairKeepsTokensOrdered(cli commandLine, a, b *testCluster) {
	plain := fixture.StartProcesses(cli, 1, process.Config{})[0]
	name, ahead := a.lockIn(1), time.Now().Add(24*time.Hour).UnixMicro()
	assertAhead := func(node string) {
		var fence int64
		_, err := fmt.Sscan(cli.on(node).exits(0, "run", "-fencing", name, "sh", "-c", "echo $REDLOCK_FENCE"), &fence)
		require.NoError(cli, err)
		assert.Greater(cli, fence, ahead, node)
	}
	counter := cluster.CounterKey("app:redlock:fences", cluster.Slot("app:"+name))
	a.masters[1].Do("HSET", counter, 0, ahead)
	cli.exits(0, "once", "-period=month", a.jobIn(0), "true")
	assert.Contains(cli, cli.on(a.url(), b.url()).doctor()["warn copies"], "["+b.masters[0].String()+"]")
	assert.Contains(cli, cli.on(a.url(), b.url()).exits(0, "repair"), "records copied: 2, fencing counters raised: 1\n")
	assertAhead(b.url())

	cli.on(a.url(), plain.String()).exits(0, "repair")
	assertAhead(plain.String())
	found := cli.on(a.url(), plain.String()).doctor()
	assert.Empty(cli, found["note fences"]+found["unknown unread"])

	ahead += 24 * time.Hour.Microseconds()
	plain.Do("HSET", "app:redlock:fences", 7, ahead, 60_000, 1) // field 60000 is not a valid stripe or slot
	cli.on(b.url(), plain.String()).exits(0, "repair")
	assert.NotRegexp(cli, "raised: [1-9]", cli.on(b.url(), plain.String()).exits(0, "repair"))
	assertAhead(b.url())

	b.masters[0].Do("HSET", "{app}:redlock:fences", 7, ahead)
	assert.Contains(cli, cli.on(a.url(), b.url(), plain.String()).exits(0, "repair", "-prefix={app}:"), "raised: 1\n")
	assert.Equal(cli, fmt.Sprint(ahead), plain.Do("HGET", "{app}:redlock:fences", 7))
	assert.Contains(cli, cli.exits(0, "repair", "-prefix={app}:"), "raised: 0\n")
}

func doctorChecksEveryMaster(cli commandLine, a, b *testCluster) {
	second := "shard " + a.masters[1].String() + "]"
	a.masters[1].Do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1gb", "cluster-require-full-coverage", "yes")
	cli.exits(0, "run", "-fencing", "job", "true")
	found := cli.doctor("-scan")
	for _, id := range []string{"fail eviction", "warn coverage"} {
		assert.Contains(cli, found[id], second)
		assert.Equal(cli, 1, strings.Count(found[id], " shard 127"), id)
	}
	assert.Contains(cli, found, "warn lone")
	for _, id := range []string{"fail mode", "fail membership", "fail endless", "fail refused", "fail shared", "warn hosts", "warn migrating", "unknown unread"} {
		assert.NotContains(cli, found, id)
	}
	assert.Contains(cli, cli.exits(78, "doctor", "-watch=50ms"), "1 of 1 nodes reachable; further node failures tolerated: 0; fingerprint "+cli.client().Fingerprint())
	cli.exits(0, "plan")

	// Like some managed services, the second Cluster lacks the command ASKING.
	assert.NotContains(cli, fmt.Sprint(cli.on(b.url()).doctor()), "ASKING")

	twice := cli.on(clusterURL(a.masters[0]), clusterURL(a.masters[1]), b.url())
	assert.Contains(cli, twice.doctor()["fail membership"], "same Cluster")
	assert.Regexp(cli, "less redundancy.*same Cluster", twice.exits(0, "run", "job", "true"))
	found = cli.on(a.url(), a.replicas[0].String()).doctor()
	assert.Contains(cli, found["fail membership"], a.replicas[0].String())
	assert.Contains(cli, found["fail mode"], "?cluster=true")
	assert.Contains(cli, cli.on(clusterURL(a.masters[0], b.masters[0])).doctor()["fail membership"], "seeds of another Cluster")

	// After a failover, the dead former master must not make scans fail.
	a.masters[0].Down()
	a.replicas[0].Do("CLUSTER", "FAILOVER", "TAKEOVER")
	for _, s := range []*server{a.masters[1], a.replicas[0]} {
		replaced := regexp.MustCompile(`(?m)^` + a.masters[0].id + ` \S+ master,fail.*connected$`)
		waitUntil(cli.T, "the failover is known", func() bool { return !strings.Contains(s.text("CLUSTER", "NODES"), "slave") })
		s.Do("CONFIG", "SET", "cluster-node-timeout", 1000)
		waitUntil(cli.T, "the old master is flagged", func() bool { return replaced.MatchString(s.text("CLUSTER", "NODES")) })
		// Restore the long timeout, so that a stall does not mark a live master as failed.
		s.Do("CONFIG", "SET", "cluster-node-timeout", 600_000)
	}
	for _, s := range []*server{a.masters[1], a.replicas[0]} {
		waitUntil(cli.T, "the Cluster is up", func() bool { return strings.Contains(s.text("CLUSTER", "INFO"), "cluster_state:ok") })
	}
	cli.exits(0, "inspect", "-all")
	assert.Contains(cli, cli.doctor()["unknown membership"], "seed "+a.masters[0].String())
}
