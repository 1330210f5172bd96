package redis_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/node"
)

// A log is the MONITOR output of one server.
type log struct {
	t *testing.T
	m *process.Monitor
}

// monitor starts recording the commands that each server executes.
func monitor(t *testing.T, masters []master) []log {
	t.Helper()
	logs := make([]log, len(masters))
	for i, m := range masters {
		r, err := m.Process.Monitor()
		require.NoError(t, err)
		t.Cleanup(func() { r.Close() })
		m.Do("PING") // gives the first command a preceding timestamp
		logs[i] = log{t, r}
	}
	return logs
}

func (l log) read() []process.Command {
	l.t.Helper()
	commands, err := l.m.Commands()
	require.NoError(l.t, err)
	return commands
}

// A key maps each value that a Redis key may hold, according to the log, to its expiry time.
// MONITOR does not report expiries, so near the end of a TTL it is unknown whether a SET NX
// succeeded. A key can therefore have several possible values.
type key map[string]interval

// An interval bounds a reading of the server's clock. MONITOR does not report the reading
// that a command used, but it lies between the timestamp of the command and the last
// timestamp before the client's request.
type interval struct{ earliest, latest time.Time }

// expiry returns when a key expires that was given the TTL during i.
func (i interval) expiry(ttl time.Duration) interval {
	const rounding = 2 * time.Millisecond // the server counts whole milliseconds
	return interval{i.earliest.Add(ttl - rounding), i.latest.Add(ttl + rounding)}
}

// seen counts the commands in a log by kind.
type seen struct{ sets, handovers, extensions, deletes, late int }

// replay checks each command in a MONITOR log against these rules:
//   - Every SET has PX, so that no key lives forever, and a client's SET also has NX.
//   - A script writes only to its own key and that key's queue. It deletes, extends or replaces
//     only its caller's value. It sets only the value of its caller or of a queued waiter, with
//     the TTL that was requested for that value.
//   - Once a client has sent the release of a token, it never sets, extends or queues that token.
//   - Once the release has run, no other client hands the key to that token. MONITOR also
//     reports an EVALSHA that failed with NOSCRIPT, which leaves the token in the queue.
//
// A server that hung may execute a command from an old connection after later commands from a new
// connection. If late is true, replay counts such commands instead of failing, and requires that
// their keys are eventually removed.
func replay(t require.TestingT, server string, record []process.Command, late bool) seen {
	r := &replayed{
		t:    struct{ require.TestingT }{t}, // hides Helper, which would dominate the run time
		late: late, state: map[string]key{}, queues: map[string]map[string]place{},
		releaseSent: map[string]bool{}, released: map[string]bool{}, removed: map[string]bool{},
	}
	for i, c := range record {
		r.where = fmt.Sprintf("command %d of %v: %q", i, server, c.Args)
		if c.Client == "lua" {
			r.now.latest = c.Time
			r.inScript(c)
		} else {
			r.now = interval{r.now.latest, c.Time}
			r.byClient(c)
		}
	}
	if late {
		for token := range r.released {
			require.True(t, r.removed[token], "%v: set again after its release, and left: %s", server, token)
		}
	}
	return r.seen
}

// replayed is the server state that replay has reconstructed so far.
type replayed struct {
	t     require.TestingT
	where string
	now   interval // when the current command ran
	late  bool
	seen

	state       map[string]key
	queues      map[string]map[string]place // the waiters for each key, by value
	releaseSent map[string]bool             // tokens whose release reached the server
	released    map[string]bool             // tokens whose release has run
	removed     map[string]bool             // tokens that have not been stored again since they were removed
	script      script                      // the current or most recent script call
}

// A place is a waiter's entry in a queue.
type place struct{ channel, ttl, value string }

// A script is the state of one script call.
type script struct {
	key     string
	own     place
	kind    string          // release, extend, queue or swap
	ends    string          // the token to mark as released when the script's first command runs
	mine    map[string]bool // values that the script may replace: its caller's, and any that it has set
	added   bool            // the script has added a waiter, but has not yet set the queue's expiry
	checked string          // the channel of the last subscriber check, whose waiter may be removed

	replaces     string // for a swap, the holder's value, which differs from own in a handoff
	announcement string // for a swap, the expected prefix of its message to the first waiter
}

const wakeChannel = "redlock:wake:"

// scriptOf infers the kind and parameters of a script call from its arguments.
func scriptOf(args []string) script {
	s := script{key: args[3], own: place{value: args[4]}, mine: map[string]bool{args[4]: true}}
	if len(args) > 5 {
		s.own.ttl = args[5]
	}
	switch {
	case len(args) == 5:
		s.kind = "release"
	case len(args) == 6:
		s.kind = "extend"
	case !strings.HasPrefix(args[6], wakeChannel):
		s.kind = "swap"
		s.replaces = args[6]
		s.mine[s.replaces] = true
		s.announcement = "next " + args[len(args)-2] + " "
	default:
		s.kind, s.own.channel = "release", args[6]
		if len(args) == 8 {
			s.kind = "queue"
		}
	}
	return s
}

// byClient checks a command that a client has sent.
func (r *replayed) byClient(c process.Command) {
	require.False(r.t, r.script.added, "a queue without an expiry: %s", r.where)
	switch strings.ToLower(c.Args[0]) {
	case "set":
		require.Len(r.t, c.Args, 6, r.where)
		require.Equal(r.t, []string{"nx", "px"}, lower(c.Args[3:5]), r.where)
		r.recordStored(c.Args[2], r.releaseSent)
		r.sets++
		r.state[c.Args[1]] = r.state[c.Args[1]].put(r.now, c.Args[2], r.ttl(c.Args[5]))
	case "evalsha", "eval":
		require.GreaterOrEqual(r.t, len(c.Args), 5, r.where)
		require.Equal(r.t, "1", c.Args[2], r.where)
		r.script = scriptOf(c.Args)
		switch r.script.kind {
		case "release":
			r.beginRelease(r.script.own.value)
		case "swap":
			if old := r.script.replaces; old != r.script.own.value {
				r.beginRelease(old)
			}
		case "extend":
			r.isCurrent(r.script.own.value, r.releaseSent)
		}
	case "subscribe":
		require.True(r.t, strings.HasPrefix(c.Args[1], wakeChannel), r.where)
	case "get", "pttl", "dbsize", "keys", "script", "hello", "select", "client", "ping", "echo", "info":
	default:
		require.Fail(r.t, "unexpected command", r.where)
	}
}

// inScript checks a command that a script has run.
func (r *replayed) inScript(c process.Command) {
	s, verb := &r.script, strings.ToLower(c.Args[0])
	if s.ends != "" {
		r.recordReleased(s.ends)
		s.ends = ""
	}
	if verb == "pubsub" {
		require.Equal(r.t, "NUMSUB", c.Args[1], r.where)
		s.checked = c.Args[2]
		return
	}
	if verb == "publish" {
		value := c.Args[2]
		if s.kind == "swap" { // only a holder announces its hold
			require.Contains(r.t, r.state[s.key].at(r.now), s.replaces, "the key is not the caller's: %s", r.where)
			require.True(r.t, strings.HasPrefix(value, s.announcement), r.where)
			value = value[len(s.announcement):]
		}
		require.Contains(r.t, r.queues[s.key], value, "it does not wait: %s", r.where)
		require.Equal(r.t, r.queues[s.key][value].channel, c.Args[1], r.where)
		return
	}
	if c.Args[1] == s.key+node.QueueSuffix {
		r.inQueue(verb, c.Args[2:])
		return
	}
	require.Equal(r.t, s.key, c.Args[1], "not the script's key: %s", r.where)
	switch verb {
	case "get", "pttl":
	case "set":
		r.setInScript(c)
	case "del":
		require.Equal(r.t, "release", s.kind, r.where)
		r.checkReplaceable()
		r.deletes++
		delete(r.state, s.key)
	case "pexpire":
		require.Equal(r.t, "extend", s.kind, r.where)
		require.Contains(r.t, r.state[s.key].at(r.now), s.own.value, "the key is not the caller's: %s", r.where)
		r.extensions++
		r.state[s.key] = key{s.own.value: r.now.expiry(r.ttl(c.Args[2]))}
	default:
		require.Fail(r.t, "unexpected command", r.where)
	}
}

// setInScript checks the value and TTL of a script's SET, and that the script may overwrite the
// key.
func (r *replayed) setInScript(c process.Command) {
	s, value := &r.script, c.Args[2]
	require.Len(r.t, c.Args, 5, r.where)
	require.Equal(r.t, "px", strings.ToLower(c.Args[3]), r.where)
	r.checkReplaceable()
	want, ended := s.own, r.releaseSent
	if value != want.value || s.kind == "release" {
		require.Contains(r.t, r.queues[s.key], value, "it does not wait: %s", r.where)
		want, ended = r.queues[s.key][value], r.released
		r.handovers++
	}
	require.Equal(r.t, want.ttl, c.Args[4], r.where)
	r.recordStored(value, ended)
	r.sets++
	s.mine[value] = true
	r.state[s.key] = key{value: r.now.expiry(r.ttl(c.Args[4]))}
}

// inQueue checks a script's command on the queue of its key.
func (r *replayed) inQueue(verb string, args []string) {
	s := &r.script
	switch verb {
	case "zrange", "zrank":
	case "zadd":
		require.Equal(r.t, "queue", s.kind, r.where)
		require.Equal(r.t, s.own.String(), args[1], r.where)
		r.recordStored(s.own.value, r.releaseSent)
		if r.queues[s.key] == nil {
			r.queues[s.key] = map[string]place{}
		}
		r.queues[s.key][s.own.value] = s.own
		s.added = true
	case "pexpire":
		require.Equal(r.t, "queue", s.kind, r.where)
		s.added = false
	case "zrem":
		entry := strings.SplitN(args[0], " ", 3)
		channel, value := entry[0], entry[2]
		require.True(r.t, s.mine[value] || channel == s.checked, "takes somebody else out of the queue: %s", r.where)
		delete(r.queues[s.key], value)
	default:
		require.Fail(r.t, "unexpected command", r.where)
	}
}

func (p place) String() string { return p.channel + " " + p.ttl + " " + p.value }

// ttl parses a TTL in milliseconds, which must be positive.
func (r *replayed) ttl(ms string) time.Duration {
	n, err := strconv.Atoi(ms)
	require.NoError(r.t, err, r.where)
	require.Positive(r.t, n, r.where)
	return time.Duration(n) * time.Millisecond
}

// checkReplaceable checks that the key may be absent, or may hold a value that the script can
// replace.
func (r *replayed) checkReplaceable() {
	found := r.state[r.script.key]
	if found.mayBeFree(r.now) {
		return
	}
	for value := range found.at(r.now) {
		if r.script.mine[value] {
			r.removed[value] = true
			return
		}
	}
	require.Fail(r.t, "the key is not the caller's", r.where)
}

// recordStored records that the server may store the token from now on.
func (r *replayed) recordStored(value string, ended map[string]bool) {
	r.isCurrent(value, ended)
	r.removed[value] = false
}

// beginRelease records that the current script releases a token, if the script runs.
func (r *replayed) beginRelease(value string) { r.releaseSent[value], r.script.ends = true, value }

// recordReleased records that the token's release has run.
func (r *replayed) recordReleased(value string) { r.released[value], r.removed[value] = true, true }

// isCurrent checks that a token is not among the ended tokens.
func (r *replayed) isCurrent(value string, ended map[string]bool) {
	if ended[value] {
		require.True(r.t, r.late, "after its release: %s", r.where)
		r.seen.late++
	}
}

func lower(words []string) []string {
	l := make([]string, len(words))
	for i, w := range words {
		l[i] = strings.ToLower(w)
	}
	return l
}

// at returns the values that may still be unexpired at the given time.
func (k key) at(now interval) key {
	alive := key{}
	for value, until := range k {
		if now.earliest.Before(until.latest) {
			alive[value] = until
		}
	}
	return alive
}

// put returns the key after SET key value NX PX ttl.
func (k key) put(now interval, value string, ttl time.Duration) key {
	alive := k.at(now)
	if k.mayBeFree(now) {
		alive[value] = now.expiry(ttl)
	}
	return alive
}

// mayBeFree reports whether the key may be absent at the given time.
func (k key) mayBeFree(now interval) bool {
	alive := k.at(now)
	free := len(alive) < len(k) || len(k) == 0
	for _, until := range alive {
		free = free || now.latest.After(until.earliest)
	}
	return free
}

// This test runs a mixed workload while it injects faults, and then replays each server's MONITOR
// log.
func TestRecordsOfARunWithFaultsShowNoForbiddenCommand(t *testing.T) {
	onLayers(t, testRecordedRun, functional)
}

func TestSoakRecordsOfARunWithFaultsShowNoForbiddenCommand(t *testing.T) {
	soak.Only(t)
	onLayers(t, testRecordedRun, realTime)
}

func testRecordedRun(t *testing.T, l layer) {
	masters := l.start(t, 5)
	logs := monitor(t, masters)
	hanging := masters[3:]
	var late sync.Map // masters that had a timeout, and so may execute commands out of order
	run := 2 * time.Second
	if testing.Short() {
		run = time.Second
	}
	least := int(run/time.Second) * 100
	ctx, cancel := context.WithTimeout(context.Background(), run+bound)
	defer cancel()

	var wg sync.WaitGroup
	for i := range 4 {
		opts := patient()
		if i >= 2 { // a short timeout causes suspect nodes and background cleanups
			opts.NodeTimeout = 50 * time.Millisecond
		}
		opts.RetryMax = 20 * time.Millisecond
		opts.Owner = fmt.Sprint("worker-", i)
		opts.Trace = &redlock.Trace{Answered: func(i redlock.AnsweredInfo) {
			if errors.Is(i.Err, node.ErrTimeout) {
				late.Store(i.Node, true)
			}
		}}
		client := newClient(t, named(masters), opts)
		for range 6 {
			wg.Go(func() {
				for ctx.Err() == nil {
					traffic(ctx, t, client)
				}
			})
		}
	}
	count := func(command string) (n int) {
		for _, m := range masters {
			n += calls(t, m, command)
		}
		return n
	}
	enough := func() bool { // each ZADD comes with a PEXPIRE of the queue
		return count("set") > 5*least && count("pexpire")-count("zadd") > least && count("del") > 2*least && count("publish") > 0
	}
	wg.Go(func() { // inject faults
		defer cancel()
		for n, start := 0, time.Now(); ctx.Err() == nil && (time.Since(start) < run || !enough()); n++ {
			m := hanging[n%2]
			m.Hang()
			time.Sleep(time.Duration(n%4) * 40 * time.Millisecond)
			m.Resume()
			for _, id := range connections(masters[n%5]) { // spares the MONITOR connection
				masters[n%5].Do("CLIENT", "KILL", "ID", id)
			}
			masters[n%5].Do("SCRIPT", "FLUSH")
			time.Sleep(20 * time.Millisecond)
		}
	})
	wg.Wait()
	if l.timed {
		// The limit allows for expiries and background cleanups.
		eventuallyClean(l.timing, masters, l.limit(10*time.Second))
	}
	eventuallyGone(t, masters, lockKeys, bound) // a node that timed out may keep a queue until it expires
	var total seen
	for i, log := range logs {
		_, isLate := late.Load(masters[i].String())
		s := replay(t, masters[i].String(), log.read(), isLate)
		t.Logf("%v: %+v", masters[i], s)
		total.sets += s.sets
		total.extensions += s.extensions
		total.deletes += s.deletes
		total.handovers += s.handovers
	}
	require.Greater(t, total.sets, 5*least, "too little traffic")
	require.Greater(t, total.extensions, least, "too few extensions")
	require.Greater(t, total.deletes, 2*least, "too few releases")
	require.Positive(t, total.handovers, "nobody has waited in a queue")
}

// traffic runs one randomly chosen use of a lock.
func traffic(ctx context.Context, t *testing.T, client *redlock.Client) {
	name := fmt.Sprint("job ", mathrand.N(12))
	switch mathrand.N(6) {
	case 0: // the context expires during the call
		ctx, cancel := context.WithTimeout(ctx, mathrand.N(2*time.Millisecond))
		defer cancel()
		if lock, err := client.TryAcquire(ctx, name, 5*time.Second); err == nil {
			_ = lock.Release(ctx)
		}
	case 1: // holds the lock until about its expiry, so another client may own it at the release
		if lock, err := client.TryAcquire(ctx, name, 100*time.Millisecond); err == nil {
			time.Sleep(90*time.Millisecond + mathrand.N(40*time.Millisecond))
			_ = lock.Extend(context.Background(), 100*time.Millisecond)
			_ = lock.Release(context.Background())
		}
	case 2: // never releases the lock
		_, _ = client.TryAcquire(ctx, name, 60*time.Millisecond)
	case 3:
		_ = client.TryDo(ctx, name, 20*time.Second, func(ctx context.Context, lock *redlock.Lock) error {
			assert.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{Every: 2 * time.Millisecond}))
			time.Sleep(mathrand.N(10 * time.Millisecond))
			return nil
		})
	default:
		lock, err := client.Acquire(ctx, name, 5*time.Second)
		if err != nil {
			return
		}
		for range mathrand.N(4) {
			_ = lock.Extend(context.Background(), 6*time.Second)
		}
		_ = lock.Release(context.Background())
	}
}

// Two applications with different key prefixes share the servers. Neither may touch a key outside
// its prefix.
func TestEveryKeyHasItsClientsPrefix(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 3, process.Config{})
	logs := monitor(t, masters)
	prefixes := []string{"billing:", "{mail}/" + rand.Text() + "/"}
	var locks []*redlock.Lock
	for _, prefix := range prefixes {
		opts := patient()
		opts.KeyPrefix = prefix
		client := newClient(t, options(masters), opts)
		lock := acquire(t, client, "job", time.Minute)
		require.NoError(t, lock.Extend(context.Background(), 2*time.Minute))
		_, err := client.TryAcquire(context.Background(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		locks = append(locks, lock)
	}
	for _, m := range masters {
		eventually(t, bound, "a key for each prefix", func() bool {
			return get(m, prefixes[0]+"job") != "" && get(m, prefixes[1]+"job") != ""
		})
	}
	for _, lock := range locks {
		require.NoError(t, lock.Release(context.Background()))
	}
	eventuallyClean(t, masters, bound)
	for i, log := range logs {
		replay(t, masters[i].String(), log.read(), false)
		keys := map[string]bool{}
		for _, c := range log.read() {
			switch strings.ToLower(c.Args[0]) {
			case "set", "get", "pttl", "pexpire", "del", "zrange", "zadd", "zrem", "zrank":
				keys[strings.TrimSuffix(c.Args[1], node.QueueSuffix)] = true
			case "evalsha", "eval":
				keys[c.Args[3]] = true
			}
		}
		require.Len(t, keys, 2, "%v", keys)
		for _, prefix := range prefixes {
			require.True(t, keys[prefix+"job"], "%v", keys)
		}
	}
}
