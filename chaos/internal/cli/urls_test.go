package cli

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

const secret = "s3cret"

// ownMasters starts n servers that have another user's key in database 2, and returns URLs for a
// user with exactly the printed ACL. The last URL uses TLS.
func ownMasters(t *testing.T, n int) (servers []*process.Server, urls []string) {
	t.Helper()
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	servers = append(process.Nodes(t, n-1, process.Config{}), process.Nodes(t, 1, process.Config{TLS: authority})...)
	var out strings.Builder
	announceTraffic(&out, cluster.KeyPrefix)
	for i, s := range servers {
		for _, line := range regexp.MustCompile(`ACL SETUSER .*`).FindAllString(out.String(), -1) {
			_, err := s.Do(strings.Fields(strings.Replace(line, "PASSWORD", secret, 1))...)
			require.NoError(t, err)
		}
		if i < n-1 {
			urls = append(urls, fmt.Sprintf("redis://chaos:%s@%s/2", secret, s.Addr()))
		} else {
			urls = append(urls, fmt.Sprintf("rediss://chaos:%s@%s/2?skip_verify=true", secret, s.SecureAddr()))
		}
		require.NoError(t, master(t, s).Set(t.Context(), "job-1", "another user's", 0).Err())
	}
	return servers, urls
}

func master(t *testing.T, s *process.Server) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), DB: 2, ReadTimeout: time.Minute, DisableIdentity: true})
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	return client
}

// A consent is the parsed text of announceTraffic, to which the user agrees with -yes. Commands are
// spelled as in an ACL.
type consent struct {
	prefix, channels         string
	testTTL, queueTTL        time.Duration
	direct, scripted, grants []string
}

func parseConsent(t *testing.T, out string) consent {
	t.Helper()
	find := func(pattern string) string {
		match := regexp.MustCompile(`(?s)` + pattern).FindStringSubmatch(out)
		require.NotNil(t, match, "%s in %s", pattern, out)
		return match[1]
	}
	seconds := func(pattern string) time.Duration {
		d, err := time.ParseDuration(find(pattern) + "s")
		require.NoError(t, err)
		return d
	}
	commands := func(text string) (names []string) {
		for _, name := range regexp.MustCompile(`[A-Z]+( [A-Z]+)?`).FindAllString(text, -1) {
			names = append(names, strings.ToLower(strings.ReplaceAll(name, " ", "|")))
		}
		return names
	}
	c := consent{
		prefix: find(`keys with the prefix (redlock-chaos:\w+:)\n`), channels: find(`channels with the prefix (\S+)`),
		testTTL: seconds(`\((\d+) s in the connection test`), queueTTL: seconds(`waiters, which expires within (\d+) s`),
		direct: commands(find(`\n  commands (.*)\n  scripts`)), scripted: commands(find(`\n  scripts (.*script cache)`)),
	}
	for _, match := range regexp.MustCompile(` \+([a-z|]+)`).FindAllStringSubmatch(out, -1) {
		c.grants = append(c.grants, match[1])
	}
	return c
}

// usage counts the commands that a server executed, by ACL name.
type usage struct{ direct, scripted map[string]int }

// requireAsAnnounced monitors the servers while it calls run. run must return the command's output,
// and use TTLs of at most maxTTL. Every Redis command must match what the output announces, no
// command may be denied, and every remaining key must have a TTL.
func requireAsAnnounced(t *testing.T, servers []*process.Server, maxTTL time.Duration, run func([]*process.Monitor) string) (all []usage) {
	t.Helper()
	var monitors []*process.Monitor
	for _, s := range servers {
		m, err := s.Monitor()
		require.NoError(t, err)
		defer m.Close()
		monitors = append(monitors, m)
	}
	out := run(monitors)
	require.NotContains(t, out, secret)
	promised := parseConsent(t, out)
	for i, m := range monitors {
		commands, err := m.Commands()
		require.NoError(t, err)
		used := usage{map[string]int{}, map[string]int{}}
		all = append(all, used)
		for _, c := range commands {
			name := aclName(c.Args)
			if c.Client == "lua" {
				require.Contains(t, promised.scripted, name)
				used.scripted[name]++
			} else {
				require.Contains(t, promised.direct, name)
				used.direct[name]++
			}
			promised.requireArguments(t, c, maxTTL)
		}
		require.Positive(t, used.direct["set"], "%v was used", servers[i])
		client := master(t, servers[i])
		denied, err := servers[i].Do("ACL", "LOG")
		require.NoError(t, err)
		require.Empty(t, denied)
		require.Equal(t, "another user's", client.Get(t.Context(), "job-1").Val())
		for _, key := range client.Keys(t.Context(), promised.prefix+"*").Val() {
			ttl, err := client.PTTL(t.Context(), key).Result()
			require.NoError(t, err)
			require.NotEqual(t, time.Duration(-1), ttl, "%s does not expire", key)
		}
	}
	return all
}

func aclName(args []string) string {
	name := strings.ToLower(args[0])
	if name == "script" || name == "pubsub" || name == "info" || name == "client" {
		name += "|" + strings.ToLower(args[1])
	}
	return name
}

// requireArguments checks the database, key, channel and lifetime of a command.
func (p *consent) requireArguments(t *testing.T, c process.Command, maxTTL time.Duration) {
	t.Helper()
	name, key := aclName(c.Args), ""
	switch name {
	case "hello", "auth", "select", "ping", "script|load", "info|server", "client|tracking":
		return
	case "subscribe", "publish":
		require.True(t, strings.HasPrefix(c.Args[1], p.channels), "%q", c.Args)
		return
	case "pubsub|numsub":
		require.True(t, strings.HasPrefix(c.Args[2], p.channels), "%q", c.Args)
		return
	case "eval", "evalsha":
		require.Equal(t, "1", c.Args[2], "the number of keys")
		key = c.Args[3]
	default:
		key = c.Args[1]
	}
	require.True(t, strings.HasPrefix(key, p.prefix), "%q", c.Args)
	require.Equal(t, 2, c.DB, "%q", c.Args)
	if name != "set" && name != "pexpire" {
		return
	}
	if name == "set" {
		require.Equal(t, "px", strings.ToLower(c.Args[len(c.Args)-2]), "%q", c.Args)
	}
	ms, err := strconv.Atoi(c.Args[len(c.Args)-1])
	require.NoError(t, err)
	switch ttl := time.Duration(ms) * time.Millisecond; {
	case strings.HasSuffix(key, " (waiting)"):
		require.Equal(t, p.queueTTL, ttl, "%q", c.Args)
	case key == p.prefix+"hello":
		require.Equal(t, p.testTTL, ttl, "%q", c.Args)
	default:
		require.LessOrEqual(t, ttl, maxTTL, "%q", c.Args)
	}
}

func TestTheConsentTextAndACLMatchTheTraffic(t *testing.T) {
	process.Need(t)
	t.Parallel()
	servers, urls := ownMasters(t, 3)
	calm, _ := catalog.Named("calm")
	var out string
	requireAsAnnounced(t, servers, slices.Max(calm.Make(1, 3).TTLs), func([]*process.Monitor) string {
		out = runSafely(t, []string{plan.CrashClient}, "-backend", "urls", "-yes", "-urls", strings.Join(urls, ","))
		return out
	})
	promised := parseConsent(t, out)
	used := requireAsAnnounced(t, servers[:1], time.Hour, func(monitors []*process.Monitor) string {
		useEveryCommand(t, monitors[0], urls[0], promised.prefix)
		return out
	})[0]

	require.ElementsMatch(t, promised.scripted, slices.Collect(maps.Keys(used.scripted)))
	for _, name := range promised.direct {
		// A client sends AUTH if the server rejects HELLO, and PING after a few idle seconds.
		if name != "auth" && name != "ping" {
			require.Positive(t, used.direct[name], "%s is announced but not used", name)
		}
	}
	listed := slices.Compact(slices.Sorted(slices.Values(slices.Concat(promised.direct, promised.scripted))))
	require.ElementsMatch(t, listed, append(promised.grants, "auth"), "AUTH needs no permission")
}

// useEveryCommand makes the client send every command that it can send. A short run alone may miss
// some commands, depending on the plan and the speed of the machine.
func useEveryCommand(t *testing.T, monitor *process.Monitor, url, prefix string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	open := func(guard time.Duration) *redlock.Client {
		client, err := redlock.Open([]string{url}, &redlock.Options{KeyPrefix: prefix, NodeTimeout: time.Minute, RestartGuard: guard})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, client.Close()) })
		return client
	}
	require.NoError(t, open(time.Hour).Connect(ctx))
	c, err := cluster.NewURLs((&backend{}).setup(&plan.Plan{Nodes: 1, KeyPrefix: prefix}, 1), []string{url})
	require.NoError(t, err) // NewURLs has run the connection test
	require.NoError(t, c.Close())

	done := make(chan error, 1)
	lock, err := open(0).TryAcquire(ctx, "handoff", time.Hour)
	require.NoError(t, err)
	waiter := open(0)
	go func() {
		next, err := waiter.Acquire(ctx, "handoff", time.Hour, redlock.HoldAtLeast(time.Hour))
		if err == nil {
			err = next.Release(ctx)
		}
		done <- err
	}()
	for _, name := range []string{"zadd", "client|tracking"} {
		require.Eventually(t, func() bool {
			commands, _ := monitor.Commands()
			return slices.ContainsFunc(commands, func(c process.Command) bool { return aclName(c.Args) == name })
		}, time.Minute, 10*time.Millisecond, name)
	}
	require.NoError(t, lock.Release(ctx))
	require.NoError(t, <-done)
}

func TestSoakAShortAttackOnUserSuppliedMasters(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	servers, urls := ownMasters(t, 5)
	t.Setenv("REDLOCK_CHAOS_URLS", strings.Join(urls, ","))
	var status int
	var out string
	used := requireAsAnnounced(t, servers, 1500*time.Millisecond, func([]*process.Monitor) string {
		status, out = chaos(t, "-backend", "urls", "-yes", "-duration", "8s")
		return out
	})
	requirePass(t, status, out)
	require.Contains(t, out, "Plan attack, seed 1 (assumptions hold): no violation")
	require.Contains(t, out, "Plan client-slow, seed 1 (assumption broken): expected violation\n")

	queueGrants := 0
	for i, s := range servers {
		require.Greater(t, used[i].scripted["get"], 100, "%v was used", s)
		queueGrants += used[i].scripted["publish"]
		for _, key := range master(t, s).Keys(t.Context(), "*").Val() {
			require.True(t, key == "job-1" || strings.HasSuffix(key, " (waiting)"), "%s is left", key)
		}
	}
	require.Positive(t, queueGrants, "the waiters of a name queue on only one server at a time, but some server must wake them")
}

func TestAPrivateCAVerifiesUserSuppliedMasters(t *testing.T) {
	folder := t.TempDir()
	authority, err := process.NewAuthority(folder)
	require.NoError(t, err)
	url := "rediss://" + process.Nodes(t, 1, process.Config{TLS: authority})[0].SecureAddr()
	connect := func(ca string) error {
		t.Setenv("REDLOCK_CA", ca)
		setup := (&backend{}).setup(&plan.Plan{Nodes: 1, KeyPrefix: cluster.KeyPrefix}, 1)
		c, err := cluster.NewURLs(setup, []string{url})
		if err != nil {
			return err
		}
		return c.Close()
	}
	other := t.TempDir()
	_, err = process.NewAuthority(other)
	require.NoError(t, err)

	require.NoError(t, connect(filepath.Join(folder, "cert.pem")))
	require.ErrorContains(t, connect(""), "unknown authority")
	require.ErrorContains(t, connect(filepath.Join(other, "cert.pem")), "unknown authority")
	require.ErrorContains(t, connect(filepath.Join(folder, "key.pem")), "contains no PEM certificate")
	require.ErrorIs(t, connect(filepath.Join(folder, "missing.pem")), os.ErrNotExist)
}

func TestTheCAFlagOverridesTheVariable(t *testing.T) {
	t.Setenv("REDLOCK_CA", filepath.Join(t.TempDir(), "variable.pem"))
	ca := filepath.Join(t.TempDir(), "flag.pem")
	urls := fmt.Sprintf("rediss://%s,rediss://%s,rediss://%s", forbiddenAddr(t), forbiddenAddr(t), forbiddenAddr(t))
	status, out := chaos(t, "-backend", "urls", "-urls", urls, "-ca", ca)
	require.Equal(t, exitCannotRun, status)
	require.Contains(t, out, "read the CA file: open "+ca)

	status, out = chaos(t, "-list", "-ca", ca)
	require.Equal(t, exitCannotRun, status)
	require.Contains(t, out, "-ca with -backend embedded, want urls")
}

func TestTheNodesOfTheRedlockCommandAreTheLastChoice(t *testing.T) {
	three := func() string {
		return fmt.Sprintf("redis://%s,redis://%s,redis://%s", forbiddenAddr(t), forbiddenAddr(t), forbiddenAddr(t))
	}
	chosen := func(args ...string) string {
		f, _, err := parseMode(args...)
		require.NoError(t, err)
		return strings.Join(f.backend.urls, ",")
	}
	nodes, variable, flag := three(), three(), three()
	t.Setenv("REDLOCK_NODES", nodes)
	require.Empty(t, chosen())
	require.Equal(t, nodes, chosen("-backend", "urls"))
	t.Setenv("REDLOCK_CHAOS_URLS", variable)
	require.Equal(t, variable, chosen("-backend", "urls"))
	require.Equal(t, flag, chosen("-backend", "urls", "-urls", flag))
}

func TestTheNodeListMayBeWrittenAsForTheRedlockCommand(t *testing.T) {
	a, b, c := forbiddenAddr(t), forbiddenAddr(t), forbiddenAddr(t)
	for _, format := range []string{
		"%s valkey://%s, %s,",
		"redis://%s?protocol=2;redis://%s?protocol=2;redis://%s?protocol=2",
		"# was x:8,y:9\nredis://:x,y@%s # zone a\n%s\n%s",
	} {
		_, out := chaos(t, "-backend", "urls", "-urls", fmt.Sprintf(format, a, b, c))
		require.Contains(t, out, "uses 3 of your Redis servers")
		require.Contains(t, out, "node 2  "+b)
	}
	t.Setenv("REDLOCK_NODES", a)
	for _, list := range []string{a + ",," + c, ",,"} {
		status, out := chaos(t, "-backend", "urls", "-urls", list)
		require.Equal(t, exitCannotRun, status)
		require.Contains(t, out, "a node may be missing")
	}
}

func TestTheHarnessUsesEveryAddressOfAnElement(t *testing.T) {
	addr := process.Nodes(t, 1, process.Config{})[0].Addr()
	_, err := harness.Start(harness.Config{Backend: "urls", Servers: []string{addr + " unix://" + filepath.Join(t.TempDir(), "absent")}})
	require.ErrorContains(t, err, "server 2")
}

// forbiddenAddr returns the address of a listener that fails the test if anything connects.
func forbiddenAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		if conn, err := l.Accept(); err == nil {
			conn.Close()
			t.Error("a connection")
		}
	}()
	return l.Addr().String()
}

func TestUserSuppliedMastersAreLeftAloneWithoutYes(t *testing.T) {
	addr := forbiddenAddr(t)
	t.Setenv("REDLOCK_CHAOS_URLS", fmt.Sprintf("redis://chaos:%s@%s,redis://%s/1,redis://%s@%s", secret, addr, forbiddenAddr(t), secret, forbiddenAddr(t)))
	status, out := chaos(t, "-backend", "urls")
	require.Equal(t, exitCannotRun, status)
	require.Contains(t, out, addr+", database 0, user chaos")
	require.Contains(t, out, "INCONCLUSIVE: nothing was run; add -yes")
	require.NotContains(t, out, secret)
}

func TestMastersThatCannotBeUsedAreNamed(t *testing.T) {
	process.Need(t)
	t.Parallel()
	servers, urls := ownMasters(t, 4)
	run := func(urls ...string) string {
		status, out := chaos(t, "-backend", "urls", "-urls", strings.Join(urls, ","), "-yes", "-plan", "calm")
		require.Equal(t, exitCannotRun, status, out)
		require.NotContains(t, out, secret)
		return out
	}
	again := strings.Replace(urls[1], "127.0.0.1", "localhost", 1)
	require.Contains(t, run(urls[0], urls[1], again), "server 3 (localhost:"+again[strings.LastIndex(again, ":")+1:len(again)-2]+", database 2, user chaos) has the key of an earlier one")
	require.Contains(t, run(urls[0], urls[1], urls[1]), "nodes 2 and 3 are both")
	require.Contains(t, run(urls[0], urls[1], "redis://"+secret+"@[:1"), "not shown, it may hold a password")
	require.Contains(t, run(urls[0], urls[1], strings.Replace(urls[2], secret, "wrong"+secret[:1], 1)), "WRONGPASS")

	_, err := servers[2].Do("ACL", "SETUSER", "chaos", "-pttl")
	require.NoError(t, err)
	require.Contains(t, run(urls[:3]...), "can't run this command")
	require.NoError(t, servers[1].Kill())
	require.Contains(t, run(slices.Concat(urls[:2], urls[3:4])...), "server 2 ("+servers[1].Addr())
}

func TestSoakAReportHasNoPasswordOfTheServers(t *testing.T) {
	soak.Only(t)
	_, urls := ownMasters(t, 3)
	folder := t.TempDir()
	wrapper := `echo "$REDLOCK_NODES" >&2; redis-cli -u "${REDLOCK_NODES%%,*}" SET "$REDLOCK_NAME" "$REDLOCK_NODES" PX 100 >/dev/null; env`
	status, out := command(t, "-backend", "urls", "-urls", strings.Join(urls, ","), "-yes", "-out", folder, "-junit", filepath.Join(folder, "junit.xml"),
		"-scenario", scenarioFile(t, "{duration: 1s, hold: 200ms, faults: []}"), "-command", wrapper)
	require.Equal(t, exitFail, status, out)
	files, err := filepath.Glob(filepath.Join(folder, "*"))
	require.NoError(t, err)
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		out += string(content)
	}
	require.Contains(t, out, "job-1 redis://chaos:***@")
	require.NotContains(t, out, secret)
}
