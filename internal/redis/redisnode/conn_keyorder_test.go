package redisnode_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

const replyNoScript = "-NOSCRIPT No matching script\r\n"

func TestLaterBatchDoesNotOvertakeAScriptRetry(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		first := s.release("job", "old")
		p.expect(t, "evalsha")
		second := s.acquire("job", "new")
		p.expect(t)
		third := s.release("job", "new")
		p.expect(t)
		p.reply(replyNoScript)
		assert.Contains(t, p.expect(t, "eval", "set", "evalsha")[0], "old")
		p.reply(replyOne + replyOK + replyOne)
		for _, answer := range []<-chan node.Answer{first, second, third} {
			requireVote(t, node.VoteYes, answer)
		}
		s.release("job", "new")
		p.expect(t, "evalsha")
	})
}

func TestHeldScriptIsSentWithoutItsSource(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		s.release("job", "old")
		s.send(node.Command{Op: node.OpAcquire, Key: "job", Value: "new", TTL: ttl, Fences: "fences"})
		p.expect(t, "evalsha")
		p.reply(replyOne)
		p.expect(t, "evalsha")
	})
}

func TestBurstOfScriptsForOneKeyWaitsForOneReply(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		for i := range 4 {
			s.release("job", fmt.Sprint(i))
		}
		p.expect(t, "evalsha")
		p.reply(replyOne)
		p.expect(t, "eval", "eval", "evalsha")
		s.acquire("job", "new")
		p.reply(replyOne + replyOne)
		p.expect(t) // the EVALSHA is still unanswered
		p.reply(replyOne)
		p.expect(t, "set")
	})
}

func TestEveryFlushedScriptOfABatchIsResent(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		a, b := s.release("a", "ours"), s.release("b", "ours")
		p.expect(t, "evalsha", "evalsha")
		p.reply(replyNoScript + replyNoScript)
		p.expect(t, "eval", "eval")
		p.reply(replyOne + replyOne)
		requireVote(t, node.VoteYes, a)
		requireVote(t, node.VoteYes, b)
	})
}

func TestScriptIsResentOnlyOnce(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		answer := s.release("job", "ours")
		p.reply(replyNoScript)
		p.reply(replyNoScript)
		requireVote(t, node.VoteError, answer)
		p.expect(t, "evalsha", "eval")
	})
}

func TestHeldCallsMoveToTheNextConnection(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		lost, first, second := s.release("job", "old"), s.acquire("job", "new"), s.release("job", "new")
		p.expect(t, "evalsha")
		require.NoError(t, p.Close())
		requireVote(t, node.VoteUnknown, lost)
		synctest.Wait()
		require.Len(t, s.peers, 1)
		p = <-s.peers
		p.expect(t, "set", "evalsha")
		p.reply(replyOK + replyOne)
		requireVote(t, node.VoteYes, first)
		requireVote(t, node.VoteYes, second)
	})
}

func TestCloseFailsHeldCallsAsNotSent(t *testing.T) {
	withStub(t, stubConfig{}, func(t *testing.T, s *stub, p *peer) {
		sent, held := s.release("job", "old"), s.acquire("job", "new")
		p.expect(t, "evalsha")
		require.NoError(t, s.Close())
		assert.ErrorIs(t, requireVote(t, node.VoteUnknown, sent).Err, node.ErrClosed)
		assert.ErrorIs(t, requireVote(t, node.VoteNotSent, held).Err, node.ErrClosed)
	})
}

func TestHeldCallKeepsItsDeadlineWhileTheServerIsSilent(t *testing.T) {
	for scriptTimeout, want := range map[time.Duration]node.Vote{nodeTimeout / 2: node.VoteUnknown, time.Minute: node.VoteNotSent} {
		withStub(t, stubConfig{}, func(t *testing.T, s *stub, _ *peer) {
			if scriptTimeout > nodeTimeout {
				s.bePatient()
			}
			s.sendWithin(scriptTimeout, node.Command{Op: node.OpRelease, Key: "job", Value: "old"})
			requireTimeout(t, want, nodeTimeout, s.acquire("job", "new"))
		})
	}
}

// A model is a server that runs each command immediately. It maps keys to values.
type model map[string]string

func (m model) apply(c node.Command) node.Vote {
	found, exists := m[c.Key]
	switch {
	case c.Op.Sets() && found == c.Old, c.Op.Sets() && !exists:
		m[c.Key] = c.Value
	case !exists:
		return node.VoteAbsent
	case found != c.Value:
		return node.VoteForeign
	case c.Op == node.OpRelease:
		delete(m, c.Key)
	}
	return node.VoteYes
}

// randomCommand returns a command whose result is likely to depend on its predecessor.
func (m model) randomCommand(random *rand.Rand, fresh string) node.Command {
	key := fmt.Sprint("key", random.IntN(3))
	current := m[key]
	if current == "" || random.IntN(5) == 0 {
		current = "stale"
	}
	choices := []node.Command{
		{Op: node.OpAcquire, Key: key, Value: fresh, TTL: ttl},
		{Op: node.OpAcquire, Key: key, Value: fresh, TTL: ttl, Fences: "fences"},
		{Op: node.OpSwap, Key: key, Value: fresh, TTL: ttl, Old: current},
		{Op: node.OpExtend, Key: key, Value: current, TTL: ttl},
		{Op: node.OpRelease, Key: key, Value: current},
	}
	return choices[random.IntN(len(choices))]
}

// A noScriptCounter counts the NOSCRIPT replies on a connection.
type noScriptCounter struct {
	net.Conn
	count *atomic.Int64
}

func (c noScriptCounter) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.count.Add(int64(bytes.Count(b[:n], []byte("-NOSCRIPT"))))
	return n, err
}

func TestEachKeyFollowsASequentialModelDespiteScriptFlushes(t *testing.T) {
	for seed := range uint64(10) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var retries atomic.Int64
				f := newFixture(t, func(o *redis.Options) {
					dial := o.Dialer
					o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
						conn, err := dial(ctx, network, addr)
						return slowConn{noScriptCounter{conn, &retries}, time.Duration(seed+1) * time.Millisecond}, err
					}
				})
				require.NoError(t, f.Connect(t.Context()))
				compareWithModel(t, f, rand.New(rand.NewPCG(seed, 0)))
				assert.Positive(t, retries.Load(), "no script was retried")
			})
		})
	}
}

func compareWithModel(t *testing.T, f *fixture, random *rand.Rand) {
	m, want, got := model{}, map[string][]string{}, map[string][]string{}
	var mu sync.Mutex
	var pending sync.WaitGroup
	for i := range 100 {
		if random.IntN(2) == 0 {
			time.Sleep(time.Duration(random.Int64N(int64(10 * time.Millisecond))))
		}
		if random.IntN(5) == 0 {
			f.server.Unload()
		}
		c := m.randomCommand(random, fmt.Sprint("value", i))
		want[c.Key] = append(want[c.Key], fmt.Sprint(i, c.Op, m.apply(c)))
		pending.Add(1)
		f.Send(node.NewRequest(&c, nodeTimeout, func(a node.Answer) {
			defer pending.Done()
			mu.Lock()
			defer mu.Unlock()
			got[c.Key] = append(got[c.Key], fmt.Sprint(i, c.Op, a.Vote))
		}))
	}
	pending.Wait()
	require.Equal(t, want, got)
	for key := range want {
		value, _ := f.server.Get(key)
		assert.Equal(t, m[key], value, key)
	}
}
