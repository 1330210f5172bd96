package redisnode_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// The conformance rules cover every operation, and therefore every Lua script.
func TestNodeConforms(t *testing.T) {
	protocols := []int{2, 3}
	if sampling.Quick() {
		protocols = []int{3}
	}

	for _, protocol := range protocols {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			redlocktest.ConformSynctest(t, func(t *testing.T) node.Node {
				t.Cleanup(func() { assert.False(t, t.Skipped(), "a Redis node supports every rule") })
				return newFixture(t, func(o *redis.Options) { o.Protocol = protocol })
			})
		})
	}
}

func TestNoOperationChangesAnotherOwnersKey(t *testing.T) {
	for name, c := range map[string]node.Command{
		"acquire":        {Op: node.OpAcquire, TTL: 2 * ttl},
		"fenced acquire": {Op: node.OpAcquire, TTL: 2 * ttl, Fences: "fences"},
		"heal":           {Op: node.OpHeal, TTL: 2 * ttl},
		"extend":         {Op: node.OpExtend, TTL: 2 * ttl},
		"release":        {Op: node.OpRelease},
		"handoff":        {Op: node.OpRelease, Pass: true},
		"mark":           {Op: node.OpMark, TTL: 2 * ttl},
		"number":         {Op: node.OpNumber, Fences: "fences"},
		"swap":           {Op: node.OpSwap, TTL: 2 * ttl, Old: "previous"},
		"replace":        {Op: node.OpSwap, TTL: 2 * ttl, Old: "previous", MustExist: true},
	} {
		t.Run(name, func(t *testing.T) {
			withConnectedNode(t, func(t *testing.T, f *fixture) {
				requireVote(t, node.VoteYes, f.acquire("job", "theirs"))
				c.Key, c.Value = "job", "ours"
				requireVote(t, node.VoteForeign, f.send(c))

				value, _ := f.server.Get("job")
				left, _ := f.server.PTTL("job")
				assert.Equal(t, "theirs", value)
				assert.Equal(t, ttl, left)
				assert.Equal(t, []string{"job"}, f.server.Keys())
			})
		})
	}
}

func TestASwapWithMustExistCreatesNothing(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		swap := node.Command{Op: node.OpSwap, MustExist: true, Key: "job", Value: "ours", Old: "previous", TTL: ttl, Fences: "fences"}
		requireVote(t, node.VoteAbsent, f.send(swap))
		assert.Empty(t, f.server.Keys())
	})
}

func TestFlushedScriptsAreResentInKeyOrder(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		f.server.Unload()
		f.Hang()
		first := f.acquire("job", "first")
		synctest.Wait() // the next three commands share a pipeline
		release := f.send(node.Command{Op: node.OpRelease, Key: "job", Value: "first"})
		second := f.acquire("job", "second")
		extend := f.send(node.Command{Op: node.OpExtend, Key: "job", Value: "second", TTL: ttl})
		f.Resume()
		for _, answer := range []<-chan node.Answer{first, release, second, extend} {
			requireVote(t, node.VoteYes, answer)
		}
	})
}

func TestExhaustedFenceCounterLeavesTheKeyUnset(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		requireVote(t, node.VoteYes, f.send(node.Command{Op: node.OpRaise, Fences: "fences", Fence: node.MaxFence}))
		for _, op := range []node.Op{node.OpAcquire, node.OpSwap} {
			a := requireVote(t, node.VoteError, f.send(node.Command{Op: op, Key: "job", Value: "ours", TTL: ttl, Fences: "fences"}))
			assert.ErrorContains(t, a.Err, "no fence is left")
			assert.Equal(t, []string{"fences"}, f.server.Keys())
		}
	})
}

func TestFencingCountersDoNotExpire(t *testing.T) {
	for _, op := range []node.Op{node.OpAcquire, node.OpSwap} {
		withConnectedNode(t, func(t *testing.T, f *fixture) {
			set := node.Command{Op: op, Key: "job", Value: "ours", TTL: ttl, Fences: "fences", Fence: 1}
			first := requireVote(t, node.VoteYes, f.send(set))

			time.Sleep(2 * ttl)
			second := requireVote(t, node.VoteYes, f.send(set))
			assert.Greater(t, second.Fence, first.Fence, "after %v", op)
		})
	}
}

// A waiter queues with a short TTL, swaps the granted value, and may then extend the lock. If the
// network delays the OpQueue or OpSwap until after the extension, the TTL must not shrink.
func TestQueueDoesNotShortenItsOwnKey(t *testing.T) {
	for _, op := range []node.Op{node.OpQueue, node.OpSwap} {
		withConnectedNode(t, func(t *testing.T, f *fixture) {
			requireVote(t, node.VoteYes, f.acquire("job", "ours"))
			late := node.Command{Op: op, Key: "job", Value: "ours", TTL: ttl / 2}
			if op == node.OpSwap {
				late.Old = "ours"
			}
			requireVote(t, node.VoteYes, f.send(late))
			left, _ := f.server.PTTL("job")
			assert.Equal(t, ttl, left, "after %v", op)
		})
	}
}

func TestSwapLengthensItsOwnKey(t *testing.T) {
	withConnectedNode(t, func(t *testing.T, f *fixture) {
		requireVote(t, node.VoteYes, f.acquire("job", "ours"))
		requireVote(t, node.VoteYes, f.send(node.Command{Op: node.OpSwap, Key: "job", Value: "ours", Old: "ours", TTL: 2 * ttl}))
		left, _ := f.server.PTTL("job")
		assert.Equal(t, 2*ttl, left)
	})
}

// refusingScripts returns a stub that answers SCRIPT with reply until refuses is cleared.
func refusingScripts(reply string) (config stubConfig, refuses *atomic.Bool, loads *atomic.Int64) {
	refuses, loads = new(atomic.Bool), new(atomic.Int64)
	refuses.Store(true)
	config.refuse = func(command string) string {
		if command != "script" {
			return ""
		}
		if loads.Add(1); refuses.Load() {
			return reply
		}
		return ""
	}
	return config, refuses, loads
}

// releaseWith checks the command that a release uses, and answers it.
func (s *stub) releaseWith(t *testing.T, p *peer, command, reply string, want node.Vote) {
	t.Helper()
	answer := s.release("job", "ours")
	p.expect(t, command)
	p.reply(reply)
	requireVote(t, want, answer)
}

func TestScriptsAreLoadedOnceTheServerServesRequests(t *testing.T) {
	for _, reply := range []string{"-LOADING Redis is loading the dataset in memory\r\n", "-BUSY Redis is busy running a script.\r\n"} {
		config, refuses, loads := refusingScripts(reply)
		withStub(t, config, func(t *testing.T, s *stub, p *peer) {
			scripts := loads.Load()
			s.releaseWith(t, p, "eval", reply, node.VoteError)
			assert.Equal(t, scripts, loads.Load())
			// The server still refuses the retried SCRIPT LOAD.
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			refuses.Store(false)
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			s.releaseWith(t, p, "evalsha", replyOne, node.VoteYes)
			assert.Equal(t, 3*scripts, loads.Load())
		})
	}
}

func TestForbiddenScriptLoadIsNotRepeated(t *testing.T) {
	for _, reply := range []string{"-NOPERM no permissions to run the 'script|load' command\r\n", "-ERR unsupported command\r\n"} {
		config, _, loads := refusingScripts(reply)
		withStub(t, config, func(t *testing.T, s *stub, p *peer) {
			scripts := loads.Load()
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			assert.Equal(t, scripts, loads.Load())
		})
	}
}
