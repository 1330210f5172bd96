package live_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
	"github.com/quorumlock/redlock/node"
)

// What the go-redis node does with requests, without a client above it.

// An asked is a request and what has come of it.
type asked struct {
	*node.Request
	sent      time.Time
	withdrawn atomic.Bool // by Withdraw, which said so
	answers   atomic.Int32
	answered  chan struct{}

	answer node.Answer // valid when answered is closed, as is took
	took   time.Duration
}

func newAsked(op node.Op, key string, timeout time.Duration) *asked {
	c := &node.Command{Op: op, Key: key, Value: stranger}
	if op != node.OpRelease {
		c.TTL = time.Hour
	}
	return askedTo(c, timeout)
}

func askedTo(c *node.Command, timeout time.Duration) *asked {
	a := &asked{answered: make(chan struct{})}
	a.Request = node.NewRequest(c, timeout, func(answer node.Answer) {
		if a.answers.Add(1) == 1 {
			a.answer, a.took = answer, time.Since(a.sent)
			close(a.answered)
		}
	})
	return a
}

func (a *asked) send(n node.Node) *asked {
	a.sent = time.Now()
	n.Send(a.Request)
	return a
}

// wait waits for the answer.
func (a *asked) wait(t *testing.T) node.Answer {
	t.Helper()
	select {
	case <-a.answered:
		return a.answer
	case <-time.After(bound):
		require.Fail(t, "no answer", "%v %s", a.Op, a.Key)
		return node.Answer{}
	}
}

// redisNode returns a connected node.
func redisNode(t *testing.T, o *redis.Options) node.Node {
	t.Helper()
	n := nodeFor(t, o)
	ctx, cancel := context.WithTimeout(context.Background(), bound)
	defer cancel()
	require.NoError(t, n.Connect(ctx))
	return n
}

// Whatever happens to the server, the connection and the node, every request has
// one answer, in time, and one that is true: what was not sent has no effect, and
// what was done is there.
func TestEveryRequestHasOneTrueAnswerWhateverHappens(t *testing.T) {
	t.Parallel()
	onLayers(t, testOneTrueAnswer, functional)
}

func TestSoakEveryRequestHasOneTrueAnswerWhateverHappens(t *testing.T) {
	soak.Only(t)
	onLayers(t, testOneTrueAnswer, realTime)
}

func testOneTrueAnswer(t *testing.T, l layer) {
	const senders, timeout = 16, 200 * time.Millisecond
	m := startServers(t, 1, process.Config{AppendOnly: true})[0]
	server := redisNode(t, m.Options())
	var mu sync.Mutex
	var all []*asked // guarded by mu
	over := make(chan struct{})
	var sending sync.WaitGroup
	for range senders {
		sending.Go(func() {
			for {
				select {
				case <-over:
					return
				default:
				}
				mu.Lock()
				a := newAsked(node.OpAcquire, fmt.Sprint("key ", len(all)), timeout)
				all = append(all, a)
				mu.Unlock()
				a.send(server)
				if rand.N(4) == 0 {
					time.AfterFunc(rand.N(2*time.Millisecond), func() {
						if a.Withdraw(node.ErrWithdrawn) {
							a.withdrawn.Store(true)
						}
					})
				}
				if rand.N(4) == 0 {
					time.Sleep(rand.N(10 * time.Millisecond))
				}
			}
		})
	}
	for fault := range l.workload(30) {
		switch rand.N(3) {
		case 0:
			m.Down()
			time.Sleep(rand.N(20 * time.Millisecond))
			m.Up()
		case 1:
			m.Hang()
			time.Sleep(rand.N(2 * timeout))
			m.Resume()
		case 2:
			disconnect(m)
		}
		if fault%3 == 0 { // the next one comes before it is over, or after
			time.Sleep(rand.N(100 * time.Millisecond))
			continue
		}
		eventually(t, bound, "the node does what it is asked to", func() bool {
			vote := newAsked(node.OpAcquire, fmt.Sprint("after fault ", fault), l.timeout(timeout)).send(server).wait(t).Vote
			return vote == node.VoteYes || vote == node.VoteForeign // an earlier one may have arrived
		})
	}
	close(over)
	sending.Wait()
	rest := make([]*asked, 1000) // some of these wait when the node closes
	for i := range rest {
		rest[i] = newAsked(node.OpAcquire, fmt.Sprint("rest ", i), timeout).send(server)
	}
	require.NoError(t, server.Close())
	closed := time.Now()
	for _, a := range rest {
		a.wait(t)
	}
	assert.Less(l.timing, time.Since(closed), l.limit(timeout))
	after := newAsked(node.OpRelease, "after", timeout).send(server)
	require.Equal(t, node.VoteNotSent, after.wait(t).Vote)
	require.ErrorIs(t, after.answer.Err, redlock.ErrClosed)

	votes := map[node.Vote]int{}
	withdrawn := 0
	var slowest time.Duration
	all = append(all, rest...)
	for _, a := range all {
		answer := a.wait(t)
		votes[answer.Vote]++
		if a.withdrawn.Load() {
			withdrawn++
			require.Equal(t, node.VoteNotSent, answer.Vote)
		}
		slowest = max(slowest, a.took)
	}
	assert.Less(l.timing, slowest, l.limit(2*timeout), "a request waits for its turn, and then for the answer")
	exists := map[any]bool{}
	for _, key := range m.Do("KEYS", "*").([]any) {
		exists[key] = true
	}
	for _, a := range all {
		switch a.answer.Vote {
		case node.VoteYes:
			require.True(t, exists[a.Key], "%s was acquired", a.Key)
		case node.VoteNotSent, node.VoteError:
			require.False(t, exists[a.Key], "%s was not: %v", a.Key, a.answer)
			require.Error(t, a.answer.Err)
		case node.VoteUnknown:
			require.Error(t, a.answer.Err)
		default:
			require.Fail(t, "wrong", "%s: %v", a.Key, a.answer)
		}
		require.Equal(t, int32(1), a.answers.Load(), "answers to %s", a.Key)
	}
	t.Logf("%d requests, %d withdrawn, votes %v", len(all), withdrawn, votes)
	require.Greater(t, withdrawn, 20, "too few withdrawn")
}

// The record of a server shows what it was sent: the requests of each key in
// their order, each once, and nothing of those that were withdrawn.
func TestRequestsArriveInOrderAndWithdrawnOnesNever(t *testing.T) {
	t.Parallel()
	process.Need(t)
	const requests, keys = 20_000, 50
	m := startServers(t, 1, process.Config{})[0]
	record := monitor(t, []master{m})[0]
	server := redisNode(t, m.Options())
	sent := make([][]*asked, keys)
	var sending sync.WaitGroup
	for k := range sent {
		sending.Go(func() {
			for i := range requests / keys {
				a := newAsked(node.OpAcquire, fmt.Sprint("key ", k), bound)
				a.Value = fmt.Sprint(i)
				sent[k] = append(sent[k], a)
				a.send(server)
				if i%3 == 0 {
					a.withdrawn.Store(a.Withdraw(node.ErrWithdrawn))
				}
				if rand.N(8) == 0 {
					a.wait(t)
				}
			}
		})
	}
	sending.Wait()
	for k := range sent {
		for _, a := range sent[k] {
			a.wait(t)
		}
	}
	arrived := make([][]int, keys)
	for _, c := range record.read() {
		if c.Args[0] == "set" {
			k, err := strconv.Atoi(strings.TrimPrefix(c.Args[1], "key "))
			require.NoError(t, err)
			i, err := strconv.Atoi(c.Args[2])
			require.NoError(t, err)
			arrived[k] = append(arrived[k], i)
		}
	}
	withdrawn := 0
	for k := range sent {
		var want []int
		for i, a := range sent[k] {
			require.Equal(t, int32(1), a.answers.Load())
			if a.withdrawn.Load() {
				withdrawn++
				require.Equal(t, node.VoteNotSent, a.answer.Vote)
			} else {
				require.NotEqual(t, node.VoteNotSent, a.answer.Vote)
				want = append(want, i)
			}
		}
		require.Equal(t, want, arrived[k], "key %d", k)
	}
	t.Logf("%d of %d withdrawn", withdrawn, requests)
	require.Greater(t, withdrawn, requests/20)
}

// A valve keeps what a server answers from a client, as a slow network does. What
// is read obeys the connection's deadline.
type valve struct {
	dialed, closed atomic.Int32 // connections

	mu     sync.Mutex
	shut   bool          // guarded by mu, as all below
	passes int           // so many reads pass though it is shut
	turned chan struct{} // closed when something changes
	delay  time.Duration // of each read
}

func newValve() *valve { return &valve{turned: make(chan struct{})} }

func (v *valve) turn(how func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	how()
	close(v.turned)
	v.turned = make(chan struct{})
}

func (v *valve) close()               { v.turn(func() { v.shut = true }) }
func (v *valve) open()                { v.turn(func() { v.shut = false }) }
func (v *valve) pass(reads int)       { v.turn(func() { v.passes = reads }) }
func (v *valve) slow(d time.Duration) { v.turn(func() { v.delay = d }) }

// admit takes a read in, or returns what to wait for.
func (v *valve) admit() (delay time.Duration, turned <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.shut && v.passes == 0 {
		return 0, v.turned
	}
	if v.shut {
		v.passes--
	}
	return v.delay, nil
}

func (v *valve) before(o *redis.Options) *redis.Options {
	dial := dialerOf(o)
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		v.dialed.Add(1)
		return &valved{Conn: c, valve: v}, nil
	}
	return o
}

type valved struct {
	net.Conn
	valve    *valve
	deadline atomic.Pointer[time.Time]
	closing  sync.Once
}

func (c *valved) Close() error {
	c.closing.Do(func() { c.valve.closed.Add(1) })
	return c.Conn.Close()
}

func (c *valved) SetDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetDeadline(t)
}

func (c *valved) SetReadDeadline(t time.Time) error {
	c.deadline.Store(&t)
	return c.Conn.SetReadDeadline(t)
}

func (c *valved) Read(b []byte) (int, error) {
	var expired <-chan time.Time
	if d := c.deadline.Load(); d != nil && !d.IsZero() {
		expired = time.After(time.Until(*d))
	}
	for {
		delay, turned := c.valve.admit()
		if turned == nil && delay == 0 {
			return c.Conn.Read(b)
		}
		var slow <-chan time.Time
		if turned == nil {
			slow = time.After(delay)
		}
		select {
		case <-turned:
		case <-slow:
			return c.Conn.Read(b)
		case <-expired:
			return 0, os.ErrDeadlineExceeded
		}
	}
}

// pipelined sends requests that leave as one pipeline after an earlier one has been
// answered. Answers do not pass when it returns.
func pipelined(t *testing.T, m master, server node.Node, v *valve, timeouts ...time.Duration) []*asked {
	t.Helper()
	v.close()
	first := newAsked(node.OpAcquire, "first", bound).send(server)
	eventually(t, bound, "the first is under way", func() bool { return get(m, "first") != "" })
	var members []*asked
	for i, timeout := range timeouts {
		members = append(members, newAsked(node.OpAcquire, fmt.Sprint("member ", i), timeout).send(server))
	}
	v.pass(1)
	require.Equal(t, node.VoteYes, first.wait(t).Vote)
	for _, a := range members {
		eventually(t, bound, "the pipeline is under way", func() bool { return get(m, a.Key) != "" })
	}
	return members
}

func TestPipelineLastsUntilTheDeadlineOfItsNewestMember(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, l layer) {
		m := l.start(t, 1)[0]
		v := newValve()
		server := redisNode(t, v.before(m.Options()))
		const older, newer = 300 * time.Millisecond, 5 * time.Second
		members := pipelined(t, m, server, v, older, newer)
		time.Sleep(time.Until(members[0].sent.Add(older + 100*time.Millisecond)))
		v.open()
		for _, a := range members {
			assert.Equal(t, node.VoteYes, a.wait(t).Vote, "%v", a.answer)
		}
		assert.Zero(t, v.closed.Load(), "the connection is kept")
		for _, a := range members {
			assert.Equal(t, int32(1), a.answers.Load())
		}
	})
}

func TestPipelineThatTimesOutFailsItsMembersOnceAndTheConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, l layer) {
		m := l.start(t, 1)[0]
		v := newValve()
		server := redisNode(t, v.before(m.Options()))
		const timeout = 500 * time.Millisecond
		members := pipelined(t, m, server, v, timeout, timeout, timeout)
		next := newAsked(node.OpAcquire, "next", bound).send(server) // waits for the new connection
		for _, a := range members {
			assert.Equal(t, node.VoteUnknown, a.wait(t).Vote)
			assert.ErrorIs(t, a.answer.Err, node.ErrTimeout)
			assert.Equal(t, timeout, a.took)
		}
		v.open()
		assert.Equal(t, node.VoteYes, next.wait(t).Vote, "%v", next.answer)
		assert.Equal(t, int32(1), v.closed.Load(), "late replies could arrive on the old connection")
		assert.Equal(t, int32(2), v.dialed.Load())
		for _, a := range members {
			assert.Equal(t, node.VoteForeign, newAsked(node.OpAcquire, a.Key, bound).send(server).wait(t).Vote)
			assert.Equal(t, int32(1), a.answers.Load())
		}
	})
}

// A server that has lost the script is sent it within the time that the command
// has: the second round trip does not begin anew.
func TestScriptThatIsSentAgainHasNoTimeOfItsOwn(t *testing.T) {
	t.Parallel()
	for _, op := range []node.Op{node.OpExtend, node.OpRelease} {
		fakeTime.subtest(t, op.String(), func(t *testing.T, l layer) {
			m := l.start(t, 1)[0]
			v := newValve()
			server := redisNode(t, v.before(m.Options()))
			const roundTrip = 400 * time.Millisecond
			for _, c := range []struct {
				timeout time.Duration
				want    node.Vote
			}{
				{3 * roundTrip / 2, node.VoteUnknown}, // not enough for two
				{8 * roundTrip, node.VoteYes},
			} {
				require.Equal(t, node.VoteYes, newAsked(node.OpAcquire, "job", bound).send(server).wait(t).Vote)
				m.Do("SCRIPT", "FLUSH")
				v.slow(roundTrip)
				a := newAsked(op, "job", c.timeout).send(server)
				require.Equal(t, c.want, a.wait(t).Vote, "%v", a.answer)
				if c.want == node.VoteUnknown {
					require.ErrorIs(t, a.answer.Err, node.ErrTimeout)
					require.Equal(t, c.timeout, a.took)
				}
				require.Equal(t, int32(1), a.answers.Load())
				v.slow(0)
				m.Do("FLUSHALL")
			}
		})
	}
}

// A server that has lost its scripts refuses all of a pipeline, and gets all of them again.
func TestAllScriptsOfAPipelineAreSentAgain(t *testing.T) {
	t.Parallel()
	process.Need(t)
	m := startServers(t, 1, process.Config{})[0]
	v := newValve()
	server := redisNode(t, v.before(m.Options()))
	names := []string{"one", "two", "three"}
	for _, name := range names {
		require.Equal(t, node.VoteYes, newAsked(node.OpAcquire, name, bound).send(server).wait(t).Vote)
	}
	m.Do("SCRIPT", "FLUSH")
	v.close()
	newAsked(node.OpAcquire, "first", bound).send(server)
	eventually(t, bound, "the first is under way", func() bool { return get(m, "first") != "" })
	var releases []*asked
	for _, name := range names { // they wait for its answer
		releases = append(releases, newAsked(node.OpRelease, name, bound).send(server))
	}
	v.open()
	for _, a := range releases {
		assert.Equal(t, node.VoteYes, a.wait(t).Vote, "%v", a.answer)
	}
}

// Each request has a time of its own, whatever the one before it has.
func TestRequestThatCannotBeginIsAnsweredWhenItsOwnTimeIsOver(t *testing.T) {
	t.Parallel()
	fakeTime.run(t, func(t *testing.T, l layer) {
		o := dialing(t, func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		server, err := redlock.RedisNode(o, &redlock.Options{ConnectTimeout: time.Minute})
		require.NoError(t, err)
		defer server.Close()
		patient := newAsked(node.OpAcquire, "patient", time.Minute).send(server)
		hurried := newAsked(node.OpAcquire, "hurried", 100*time.Millisecond).send(server)
		assert.Equal(t, node.VoteNotSent, hurried.wait(t).Vote)
		assert.ErrorIs(t, hurried.answer.Err, node.ErrTimeout)
		assert.Equal(t, hurried.Timeout, hurried.took)
		require.NoError(t, server.Close())
		assert.Equal(t, node.VoteNotSent, patient.wait(t).Vote)
		assert.ErrorIs(t, patient.answer.Err, redlock.ErrClosed)
		assert.Equal(t, node.VoteNotSent, hurried.wait(t).Vote)
	})
}
