package tests

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestErrorsDistinguishAHeldLockFromUnreachableNodes(t *testing.T) {
	for name, fail := range faults {
		for _, count := range []int{1, 2, 3, 4, 5} {
			for held := range count + 1 {
				for failed := range count - held + 1 {
					t.Run(fmt.Sprintf("%d held, %d %s of %d", held, failed, name, count), func(t *testing.T) {
						withFixture(t, count, nil, func(t *testing.T, c *fixture) {
							foreign := occupy("holder", time.Hour, c.nodes[:held]...)
							for _, n := range c.nodes[held : held+failed] {
								fail(n)
							}
							lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
							need := count/2 + 1
							switch {
							case count-held-failed >= need:
								require.NoError(t, err)
								require.NoError(t, lock.Release(t.Context()))
							case held > 0 && held+failed >= need:
								// ErrHeld is intended even if the holder's quorum depends on failed
								// nodes.
								requireHeldBy(t, "holder", err)
							case failed <= count-need: // the failed nodes alone do not prevent a quorum
								requireClass(t, redlock.ErrSplit, err)
							default:
								requireClass(t, redlock.ErrNoQuorum, err)
							}
							for _, n := range c.nodes[:held] {
								value, _, _ := n.Get(lockName)
								assert.Equal(t, foreign, value)
							}
						})
					})
				}
			}
		}
	}
}

// Several contenders each have the key on one node and are about to roll back. TryAcquire must
// retry instead of reporting a holder or an outage, whatever the latencies and even if a node is
// down.
func TestASplitIsNeitherHeldNorAnOutage(t *testing.T) {
	for _, down := range []int{0, 1} {
		for _, slow := range []time.Duration{0, 5 * time.Millisecond, 40 * time.Millisecond} {
			for _, rest := range []time.Duration{0, 5 * time.Millisecond, 40 * time.Millisecond} {
				t.Run(fmt.Sprintf("%d down, splitters' nodes %v, the others %v", down, slow, rest), func(t *testing.T) {
					var trace traceLog
					withFixture(t, 5, &redlock.Options{Trace: trace.hooks()}, func(t *testing.T, c *fixture) {
						require.NoError(t, c.client.Connect(t.Context()))
						for i, n := range c.nodes {
							n.Slow(rest)
							if i < 3 {
								occupy(fmt.Sprint("contender-", i), time.Hour, n)
								value, _, _ := n.Get(lockName)
								n.Set(lockName, fmt.Sprint(i)+value[1:], time.Hour)
								n.Slow(slow)
							}
						}
						if down > 0 {
							c.nodes[2].Delete(lockName)
							c.nodes[2].Down()
						}
						time.AfterFunc(15*time.Millisecond, func() {
							c.each(func(n *redlocktest.Node) {
								if value, _, _ := n.Get(lockName); strings.Contains(value, "contender") {
									n.Delete(lockName)
								}
							})
						})
						lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
						require.NoError(t, err)
						require.NoError(t, lock.Release(t.Context()))
						for _, err := range trace.attempts {
							assert.NotErrorIs(t, err, redlock.ErrHeld)
						}
					})
				})
			}
		}
	}
}

func TestReleaseAndExtendSayWhatHappened(t *testing.T) {
	own := redlock.ErrReleased
	for name, what := range map[string]struct {
		make            func(c *fixture, lock *redlock.Lock)
		extend, release error
		holder          string
	}{
		"nothing": {func(*fixture, *redlock.Lock) {}, nil, nil, ""},
		"it ran out": {func(*fixture, *redlock.Lock) {
			time.Sleep(2 * time.Minute)
		}, redlock.ErrLost, redlock.ErrLost, ""},
		"it ran out and another holds": {func(c *fixture, _ *redlock.Lock) {
			time.Sleep(2 * time.Minute)
			occupy("thief", time.Hour, c.nodes...)
		}, redlock.ErrLost, redlock.ErrLost, ""},
		"the nodes forgot": {func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Forget)
		}, redlock.ErrLost, redlock.ErrLost, ""},
		"the nodes forgot and another holds": {func(c *fixture, _ *redlock.Lock) {
			occupy("thief", time.Hour, c.nodes...)
		}, redlock.ErrLost, redlock.ErrLost, "thief"},
		"another has a quorum": {func(c *fixture, _ *redlock.Lock) {
			occupy("thief", time.Hour, c.nodes[:2]...)
		}, redlock.ErrLost, redlock.ErrLost, "thief"},
		"another has one node": {func(c *fixture, _ *redlock.Lock) {
			occupy("thief", time.Hour, c.nodes[0])
		}, nil, nil, ""},
		"another has one node, one is down": {func(c *fixture, _ *redlock.Lock) {
			occupy("thief", time.Hour, c.nodes[0])
			c.nodes[1].Down()
		}, redlock.ErrNoQuorum, nil, ""},
		"one forgot, one is down": {func(c *fixture, _ *redlock.Lock) {
			c.nodes[0].Forget()
			c.nodes[1].Down()
		}, redlock.ErrNoQuorum, nil, ""},
		"all down": {func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Down)
		}, redlock.ErrNoQuorum, redlock.ErrNoQuorum, ""},
		"all hung": {func(c *fixture, _ *redlock.Lock) {
			c.each((*redlocktest.Node).Hang)
		}, redlock.ErrNoQuorum, redlock.ErrNoQuorum, ""},
		"it was released": {func(c *fixture, lock *redlock.Lock) {
			require.NoError(c.t, lock.Release(c.t.Context()))
		}, own, own, ""},
		"the client is closed": {func(c *fixture, lock *redlock.Lock) {
			require.NoError(c.t, c.client.Close())
		}, errors.Join(redlock.ErrLost, redlock.ErrClosed), redlock.ErrClosed, ""},
	} {
		for _, op := range []string{"extend", "release", "extend and release"} {
			t.Run(op+", "+name, func(t *testing.T) {
				withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
					lock := c.held(time.Minute)
					what.make(c, lock)
					check := func(want, err error) {
						t.Helper()
						assert.NotErrorIs(t, err, redlock.ErrHeld, "whatever happens to a holder")
						if want == nil {
							require.NoError(t, err)
							return
						}
						requireClass(t, want, err)
						var q *redlock.QuorumError
						if what.holder != "" && assert.ErrorAs(t, err, &q) {
							assert.Equal(t, what.holder, q.Holder())
						}
					}
					if op != "release" {
						check(what.extend, lock.Extend(t.Context(), time.Minute))
					}
					if op == "release" {
						check(what.release, lock.Release(t.Context()))
					} else if op != "extend" {
						what.holder = "" // only the error of Extend names the holder
						check(what.release, lock.Release(t.Context()))
					}
				})
			})
		}
	}
}

// For every combination of faults, an acquisition returns exactly one of a lock and an error. Every
// error wraps one of the library's sentinel errors or the context's error.
func TestAnAcquisitionReturnsEitherALockOrAClassifiedError(t *testing.T) {
	all := map[string]func(n *redlocktest.Node){
		"held":      func(n *redlocktest.Node) { occupy("holder", time.Hour, n) },
		"forgetful": (*redlocktest.Node).Forget,
	}
	for _, more := range []map[string]func(n *redlocktest.Node){faults, lostReplies} {
		for name, fail := range more {
			all[name] = fail
		}
	}
	for first, failFirst := range all {
		for second, failSecond := range all {
			if second < first {
				continue
			}
			t.Run(first+", "+second, func(t *testing.T) {
				for how := range 27 { // each of three nodes is healthy or has one of the two faults
					withFixture(t, 3, &redlock.Options{Attempts: 3}, func(t *testing.T, c *fixture) {
						fail := func() {
							for i, rest := 0, how; i < 3; i, rest = i+1, rest/3 {
								switch rest % 3 {
								case 1:
									failFirst(c.nodes[i])
								case 2:
									failSecond(c.nodes[i])
								}
							}
						}
						check := func(lock *redlock.Lock, err error) {
							t.Helper()
							require.Equal(t, lock == nil, err != nil, "%v, %v", lock, err)
							require.True(t, err == nil || hasClass(err), "%v", err)
						}
						fail()
						lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
						check(lock, err)
						ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
						defer cancel()
						lock, err = c.client.Acquire(ctx, "another", time.Minute)
						check(lock, err)
						if lock == nil {
							return
						}
						fail()
						if err := lock.Extend(t.Context(), time.Minute); err != nil {
							require.True(t, hasClass(err), "%v", err)
						}
						if err := lock.Release(t.Context()); err != nil {
							require.True(t, hasClass(err), "%v", err)
						}
						require.Error(t, lock.Err())
						require.Zero(t, lock.Remaining())
					})
				}
			})
		}
	}
}

func hasClass(err error) bool {
	for _, class := range append(errorClasses, context.Canceled, context.DeadlineExceeded) {
		if errors.Is(err, class) {
			return true
		}
	}
	return false
}

// A node may report its timeout just before the round's own timer fires. The other nodes that have
// not replied by then must count as timed out too.
func TestTheFirstTimeoutAppliesToAllNodesThatHaveNotReplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		nodes[2].Hang()
		client, err := redlock.NewFrom([]node.Node{
			fixedAnswerNode{nodes[0], 0, node.Answer{Vote: node.VoteForeign}},
			fixedAnswerNode{nodes[1], 1, node.Answer{Vote: node.VoteUnknown, Err: node.ErrTimeout}},
			nodes[2],
		}, nil)
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), lockName, time.Minute)
		require.Equal(t, 2, timedOut(requireQuorumError(t, redlock.ErrNoQuorum, err)))
	})
}

// A fixedAnswerNode gives the same answer to every SET, with a delay of n.after * Request.Timeout.
type fixedAnswerNode struct {
	*redlocktest.Node
	after  time.Duration
	answer node.Answer
}

func (n fixedAnswerNode) Send(r *node.Request) {
	if r.Op != node.OpAcquire {
		n.Node.Send(r)
		return
	}
	if r.Begin() {
		afterFunc(n.after*r.Timeout, func() { r.Answer(n.answer) })
	}
}

func TestAMalformedAnswerIsAFailedVote(t *testing.T) {
	for _, vote := range []node.Vote{node.VoteError, node.VoteUnknown, node.VoteNotSent, 0, 200} {
		synctest.Test(t, func(t *testing.T) {
			broken := node.Func("broken", func(context.Context, *node.Command) node.Answer { return node.Answer{Vote: vote} })
			client, err := redlock.NewFrom([]node.Node{broken}, nil)
			require.NoError(t, err)
			defer client.Close()

			_, err = client.TryAcquire(t.Context(), lockName, time.Second)
			result := requireQuorumError(t, redlock.ErrNoQuorum, err).Nodes[0]
			assert.True(t, result.Vote.Failed(), "vote %v", vote)
			assert.Error(t, result.Err, "vote %v", vote)
			_, err = client.Look(t.Context(), lockName)
			requireClass(t, redlock.ErrNoQuorum, err)
			assert.NotEqual(t, redlock.NodeUp, client.Health()[0].State)
		})
	}
}

func TestARefusedDialIsNotDescribedAsATimeout(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var refusing []node.Node
		for _, n := range c.nodes {
			n.Down()
			refusing = append(refusing, slowDial{n.Conn()})
		}
		client, err := redlock.NewFrom(refusing, nil)
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), lockName, time.Second)
		assert.Positive(t, requireQuorumError(t, redlock.ErrNoQuorum, err).Connecting)
		assert.ErrorContains(t, err, "connection refused")
		assert.NotContains(t, err.Error(), "within")
	})
}

// A slowDial is a node whose dials take a millisecond.
type slowDial struct{ node.Node }

func (n slowDial) Connect(ctx context.Context) error {
	if err := wait.For(ctx, time.Millisecond); err != nil {
		return err
	}
	return n.Node.Connect(ctx)
}

func TestAWaitForAHeldLockEndsWithoutAVoteCount(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		occupy("holder", time.Minute, c.nodes...)
		_, err := c.client.Acquire(t.Context(), lockName, time.Second, redlock.WaitAtMost(2*time.Second))
		assert.EqualError(t, err, `redlock: acquire "settle:2026-06-30": held by holder: gave up after the wait limit of 2s`)
	})
}

func TestAVoteCountSaysHowManyNodesWereNotAwaited(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		require.NoError(t, c.client.Ping(t.Context()))
		c.nodes[0].Down()
		c.nodes[1].Down()
		c.nodes[2].Slow(time.Millisecond)
		assert.ErrorContains(t, c.client.Ping(t.Context()), "(0 of 3 nodes said yes, need 2; did not wait for 1)")
	})
}

// Applications need to construct a QuorumError to test their own error handling.
func TestCallersCanConstructAQuorumError(t *testing.T) {
	err := error(&redlock.QuorumError{
		Op: "acquire", Name: "report", Need: 2, Class: redlock.ErrHeld,
		Nodes: []redlock.NodeResult{
			{Node: "a:6379", Vote: node.VoteForeign, Holder: "worker-1:4711"},
			{Node: "b:6379", Vote: node.VoteForeign, Holder: "worker-1:4711"},
			{Node: "c:6379", Vote: node.VoteUnknown, Err: node.ErrTimeout},
		},
	})
	require.ErrorIs(t, err, redlock.ErrHeld)
	var q *redlock.QuorumError
	require.ErrorAs(t, err, &q)
	assert.Equal(t, "worker-1:4711", q.Holder())
	assert.EqualError(t, err, `redlock: acquire "report": held by worker-1:4711`)
}
