//go:build go1.25

package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A refusing node answers one operation with an error, and carries out the others.
type refusing struct {
	node.Node
	op  node.Op
	mu  sync.Mutex
	err error
}

func (n *refusing) say(err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.err = err
}

func (n *refusing) Send(r *node.Request) {
	n.mu.Lock()
	err := n.err
	n.mu.Unlock()
	if err == nil || r.Op != n.op {
		n.Node.Send(r)
	} else if r.Begin() {
		r.Answer(node.Answer{Vote: node.VoteError, Err: err})
	}
}

// A healthLog records what Trace tells of nodes.
type healthLog struct {
	mu   sync.Mutex
	told []redlock.NodeHealth
}

func (l *healthLog) trace() *redlock.Trace {
	return &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.told = append(l.told, h)
	}}
}

// take returns what was told since.
func (l *healthLog) take() (told []string) {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.told {
		told = append(told, h.Node+" "+h.State.String())
	}
	l.told = nil
	return told
}

var errNoPerm = node.ConfigError(errors.New("NOPERM this user has no permissions to run the 'set' command"))

// A minority is broken; all goes well; and somebody hears of it before the next node
// breaks.
func TestABrokenMinorityIsToldOnceAndCanBeAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(5)
		conns := make([]node.Node, len(nodes))
		for i, n := range nodes {
			conns[i] = n.Conn()
		}
		denied := &refusing{Node: conns[4], op: node.OpAcquire, err: errNoPerm}
		conns[4] = denied
		var log healthLog
		client, err := redlock.NewFrom(conns, &redlock.Options{Trace: log.trace()})
		require.NoError(t, err)
		defer client.Close()
		nodes[3].Down()
		for i := range 1000 {
			require.NoError(t, client.TryDo(t.Context(), fmt.Sprint("job ", i), time.Minute, nothing))
		}
		assert.ElementsMatch(t, []string{"node-4 down", "node-5 faulty"}, log.take(), "once for each, not for each of 1,000 jobs")

		health := client.Health()
		require.Len(t, health, 5)
		for i, h := range health {
			assert.Equal(t, nodes[i].String(), h.Node)
			assert.Equal(t, i != 3, h.Connected, h)
			switch i {
			case 3:
				assert.Equal(t, redlock.NodeDown, h.State)
				assert.ErrorContains(t, h.Err, "refused")
			case 4:
				assert.Equal(t, redlock.NodeFaulty, h.State)
				assert.Equal(t, errNoPerm, h.Err)
				assert.Contains(t, h.String(), "NOPERM")
			default:
				assert.Equal(t, redlock.NodeUp, h.State)
				assert.NoError(t, h.Err)
				assert.Zero(t, h.Since)
			}
		}

		// Another reason is a change; the same one in other words is not; the cure is.
		denied.say(errors.New("OOM command not allowed when used memory > 'maxmemory'"))
		require.NoError(t, client.TryDo(t.Context(), "job", time.Minute, nothing))
		denied.say(errors.New("OOM command not allowed at all"))
		require.NoError(t, client.TryDo(t.Context(), "job", time.Minute, nothing))
		assert.Equal(t, []string{"node-5 faulty"}, log.take())
		denied.say(nil)
		nodes[3].Up()
		require.NoError(t, client.Connect(t.Context()))
		time.Sleep(2 * time.Second)
		require.NoError(t, client.TryDo(t.Context(), "job", time.Minute, nothing))
		assert.ElementsMatch(t, []string{"node-4 up", "node-5 up"}, log.take())
		up := client.Health()[4]
		assert.Equal(t, redlock.NodeUp, up.State)
		assert.Error(t, up.Err, "the last trouble is remembered")
		assert.False(t, up.ErrAt.IsZero())
	})
}

func TestHealthOfNoClientIsEmpty(t *testing.T) {
	var none *redlock.Client
	assert.Empty(t, none.Health())
	assert.Empty(t, new(redlock.Client).Health())
}

func TestTheLatencyIsThatOfTheLatestAnswer(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.nodes[0].Slow(7 * time.Millisecond)
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, 7*time.Millisecond, c.client.Health()[0].Latency)
	})
}

// A node that hung and then refuses is down. It does not answer again.
func TestANodeThatHangsAndThenRefusesIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		var log healthLog
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: log.trace()})
		try := func() {
			lock, err := client.TryAcquire(t.Context(), caseKey, time.Minute)
			require.NoError(t, err)
			require.NoError(t, lock.Release(t.Context()))
			time.Sleep(3 * time.Second)
		}
		try()
		nodes[2].Hang()
		try()
		assert.Equal(t, []string{"node-3 suspect"}, log.take())
		nodes[2].Down()
		for range 10 {
			try()
		}
		assert.Equal(t, []string{"node-3 down"}, log.take())
		assert.Equal(t, redlock.NodeDown, client.Health()[2].State)
		nodes[2].Up()
		try()
		try()
		assert.Equal(t, []string{"node-3 up"}, log.take())
	})
}

// A node that cannot be reached says so in two ways: it refuses, or takes longer to
// connect than a command may. That is one trouble, not two that follow each other.
func TestANodeThatCannotBeReachedInTwoWaysIsToldOnce(t *testing.T) {
	for _, c := range []struct {
		first, then node.Answer
		told        string
	}{
		{node.Answer{Vote: node.VoteNotSent, Err: errors.New("refused")}, node.Answer{Vote: node.VoteNotSent, Err: node.ErrTimeout}, "node-3 down"},
		{node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}, node.Answer{Vote: node.VoteNotSent, Err: node.ErrTimeout}, "node-3 suspect"},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(2)
			var sent atomic.Int32
			third := node.Func("node-3", func(context.Context, *node.Command) node.Answer {
				if sent.Add(1)%2 == 1 {
					return c.first
				}
				return c.then
			})
			var log healthLog
			client, err := redlock.NewFrom([]node.Node{nodes[0].Conn(), nodes[1].Conn(), third}, &redlock.Options{Trace: log.trace()})
			require.NoError(t, err)
			defer client.Close()
			for range 20 {
				require.NoError(t, client.TryDo(t.Context(), caseKey, time.Minute, nothing))
				time.Sleep(2 * time.Second)
			}
			require.Greater(t, sent.Load(), int32(10))
			assert.Equal(t, []string{c.told}, log.take())
		})
	}
}

// What others write into a key is shown, and forges nothing.
func TestAForeignValueForgesNoLine(t *testing.T) {
	token := strings.Repeat("0123456789", 4)
	for name, value := range map[string]string{
		"no token":       "x/worker-1\n\tb:6379: yes after 1ms\x1b[31m",
		"an owner":       token + "/worker-1\n\tb:6379: yes after 1ms\x1b[31m",
		"a long one":     token + "/" + strings.Repeat("x", 10_000) + "\n",
		"a cut rune":     strings.Repeat("x", 255) + "é"[:1],
		"a cut rune, 80": strings.Repeat("x", 79) + "€€€€",
		"no UTF-8":       "\xff\xfe\x00",
	} {
		t.Run(name, func(t *testing.T) {
			inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
				c.each(func(n *redlocktest.Node) { n.Set(caseKey, value, time.Minute) })
				_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
				q := requireQuorumError(t, redlock.ErrHeld, err)
				shown := []string{q.Holder()}
				for _, n := range q.Nodes {
					shown = append(shown, n.String(), n.Holder)
				}
				assert.True(t, isPrintable(err.Error()), "one line: %q", err)
				lines := strings.Split(fmt.Sprintf("%+v", err), "\n\t")
				require.Len(t, lines, 1+3, "one line for each node: %+v", err)
				for _, s := range append(shown, lines...) {
					assert.True(t, isPrintable(s), "%q", s)
					assert.NotContains(t, s, "�")
					assert.Less(t, len(s), 600)
				}
				if name == "a cut rune, 80" {
					assert.Contains(t, err.Error(), strings.Repeat("x", 79)+`"... (91 bytes)`)
				}
			})
		})
	}
}

func isPrintable(s string) bool {
	for _, r := range s {
		if r < ' ' || r == 0x7f || r == '�' {
			return false
		}
	}
	return true
}

// The value of another library has no owner, although it may have a slash.
func TestAValueOfAnotherLibraryHasNoOwner(t *testing.T) {
	for _, value := range []string{"dGhpcyBp/cyBhIHRva2Vu+A==", "worker/1", strings.Repeat("A", 40) + "/who", strings.Repeat("a", 40)} {
		inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
			c.each(func(n *redlocktest.Node) { n.Set(caseKey, value, time.Minute) })
			_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
			q := requireQuorumError(t, redlock.ErrHeld, err)
			assert.Empty(t, q.Holder(), value)
			assert.ErrorContains(t, err, fmt.Sprintf("held by value %q", value))
		})
	}
}

// An empty value holds as any other does.
func TestAnEmptyValueHolds(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.each(func(n *redlocktest.Node) { n.Set(caseKey, "", time.Minute) })
		took := caseTakes(func() {
			_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
			requireClass(t, redlock.ErrHeld, err)
			assert.ErrorContains(t, err, `held by value ""`)
		})
		assert.Less(t, took, caseTimeout)
	})
}

// The text of a server's error is shown, and forges nothing.
func TestAnErrorOfAServerForgesNoLine(t *testing.T) {
	inFieldCase(t, 3, nil, func(t *testing.T, c *fieldCase) {
		c.each(func(n *redlocktest.Node) {
			n.Answer(errors.New("ERR\n\tb:6379: yes\x1b[31m" + strings.Repeat("x", 10_000)))
		})
		_, err := c.client.TryAcquire(t.Context(), caseKey, time.Minute)
		requireClass(t, redlock.ErrNoQuorum, err)
		require.Len(t, strings.Split(fmt.Sprintf("%+v", err), "\n"), 1+3)
		assert.Less(t, len(fmt.Sprintf("%+v", err)), 4000)
		assert.True(t, isPrintable(err.Error()), "%q", err)
		assert.Less(t, len(err.Error()), 600)
		assert.Less(t, len(c.client.Health()[0].String()), 600)
	})
}

func TestSetThatIsNotPermittedOutranksTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		conns := make([]node.Node, len(nodes))
		for i, n := range nodes {
			conns[i] = &refusing{Node: n.Conn(), op: node.OpAcquire, err: errNoPerm}
		}
		occupy("holder", time.Hour, nodes...)
		client, err := redlock.NewFrom(conns, nil)
		require.NoError(t, err)
		defer client.Close()
		assert.Less(t, caseTakes(func() {
			_, err := client.Acquire(context.Background(), caseKey, time.Minute)
			requireClass(t, redlock.ErrNoQuorum, err)
			assert.ErrorContains(t, err, "NOPERM")
		}), time.Second, "it would wait for a lock that it may not have")
	})
}
