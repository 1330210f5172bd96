package tests

import (
	"context"
	"errors"
	"fmt"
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

// A healthLog records the calls of Trace.NodeChanged.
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

// take returns the state changes since the previous call.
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

// Locks keep working while a minority of nodes fails, so operators need the trace and Health to
// notice the failures before the quorum is lost.
func TestAFailingMinorityIsTracedOnceAndShownByHealth(t *testing.T) {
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

		// A new error code and a recovery are state changes. A new text with the same code is not.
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
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.nodes[0].Slow(7 * time.Millisecond)
		require.NoError(t, c.held(time.Minute).Release(t.Context()))
		time.Sleep(time.Second)
		assert.Equal(t, 7*time.Millisecond, c.client.Health()[0].Latency)
	})
}

// A refused connection ends the suspect state, but must not be reported as a recovery.
func TestANodeThatHangsAndThenRefusesIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		var log healthLog
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: log.trace()})
		try := func() {
			lock, err := client.TryAcquire(t.Context(), lockName, time.Minute)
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

// Requests to an unreachable node can alternate between refused connections and timeouts. The
// node's state must not flap between down and suspect.
func TestAnUnreachableNodeWithAlternatingErrorsIsTracedOnce(t *testing.T) {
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
				require.NoError(t, client.TryDo(t.Context(), lockName, time.Minute, nothing))
				time.Sleep(2 * time.Second)
			}
			require.Greater(t, sent.Load(), int32(10))
			assert.Equal(t, []string{c.told}, log.take())
		})
	}
}

func TestHealthRecoversFromAnErrorToARareCommand(t *testing.T) {
	for want, reply := range map[redlock.NodeState]error{
		redlock.NodeUp:     errors.New("LOADING Redis is loading the dataset in memory"),
		redlock.NodeFaulty: node.ConfigError(errors.New("NOPERM this user has no permissions to run the 'pttl' command")),
	} {
		withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
			c.nodes[0].Answer(reply)
			_, err := c.client.Look(t.Context(), lockName)
			require.NoError(t, err)
			require.Equal(t, redlock.NodeFaulty, c.client.Health()[0].State)
			c.nodes[0].Answer(nil)
			for range 4 {
				require.NoError(t, c.held(time.Second).Release(t.Context()))
			}
			assert.Equal(t, want, c.client.Health()[0].State, "after %v", reply)
		})
	}
}
