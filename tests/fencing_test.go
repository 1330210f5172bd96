//go:build go1.25

package tests

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	fences      = "redlock:fences"
	jobsCounter = 248 // CRC-32 of "job", modulo 4,096
)

// reached returns what the nodes' counters for the name "job" have reached.
func reached(nodes []*redlocktest.Node) []int64 {
	numbers := make([]int64, len(nodes))
	for i, n := range nodes {
		numbers[i] = n.Fence(fences, jobsCounter)
	}
	return numbers
}

// raise raises a node's counter for the name "job", as another client may have done.
func raise(n *redlocktest.Node, to int64) {
	c := &node.Command{Op: node.OpRaise, Fences: fences, Stripe: jobsCounter, Fence: to}
	conn := n.Conn()
	defer conn.Close()
	conn.Send(node.NewRequest(c, time.Second, func(node.Answer) {}))
}

// withFencing runs test in a bubble, with a client that has Options.Fencing.
func withFencing(t *testing.T, count int, opts redlock.Options, test func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(count)
		opts.Fencing = true
		test(t, redlocktest.NewClient(t, nodes, &opts), nodes)
	})
}

func job(t *testing.T, client *redlock.Client) *redlock.Lock {
	t.Helper()
	lock, err := client.TryAcquire(t.Context(), "job", time.Minute)
	require.NoError(t, err)
	return lock
}

func TestAFenceIsTheTimeOfDayInMicrosecondsAndGrows(t *testing.T) {
	withFencing(t, 5, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		first := lock.Fence()
		require.Equal(t, time.Now().UnixMicro(), first)
		require.Equal(t, []int64{first, first, first, first, first}, reached(nodes))
		require.NoError(t, lock.Extend(t.Context(), 2*time.Minute))
		require.NoError(t, lock.Release(t.Context()))
		require.Equal(t, first, lock.Fence(), "the store is to refuse it")
		for _, n := range nodes {
			require.Len(t, n.Commands(), 3, "as without fencing")
		}

		second := job(t, client) // in the same microsecond
		require.Equal(t, first+1, second.Fence())
	})
}

func TestWithoutFencingNoCommandNamesACounter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client := redlocktest.NewClient(t, nodes, nil)
		lock := job(t, client)
		nodes[0].Forget()
		require.NoError(t, lock.Extend(t.Context(), time.Minute)) // and heal
		require.NoError(t, lock.Release(t.Context()))
		require.Zero(t, lock.Fence())
		for _, c := range nodes[0].Commands() {
			require.Equal(t, node.Command{Op: c.Op, Key: "job", Value: c.Value, TTL: c.TTL, Pass: c.Pass}, c.Command)
		}
		require.Zero(t, (*redlock.Lock)(nil).Fence())
		require.Zero(t, new(redlock.Lock).Fence())
		require.ErrorIs(t, client.RaiseFence(t.Context(), "job", 1), redlock.ErrInvalid)
		require.NoError(t, client.Do(t.Context(), fences, time.Minute, func(context.Context, *redlock.Lock) error { return nil }))
	})
}

// rounds notes how many rounds each attempt took to get its number.
func rounds() (*redlock.Trace, *[]redlock.NumberedInfo) {
	var all []redlock.NumberedInfo
	return &redlock.Trace{Numbered: func(_ context.Context, i redlock.NumberedInfo) { all = append(all, i) }}, &all
}

// The validity counts from the first round: from then on keys may run out.
func TestNodesWithUnlikeNumbersAreAskedOnceMore(t *testing.T) {
	trace, numbered := rounds()
	withFencing(t, 3, redlock.Options{Trace: trace}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		ahead := time.Now().Add(time.Hour).UnixMicro()
		raise(nodes[0], ahead)
		raise(nodes[1], ahead-1000) // any two nodes differ
		for _, n := range nodes {
			n.Slow(10 * time.Millisecond)
		}
		lock := job(t, client)
		require.Greater(t, lock.Fence(), ahead)
		require.Equal(t, time.Minute-caseDrift(time.Minute)-20*time.Millisecond, lock.Remaining())
		require.Equal(t, []redlock.NumberedInfo{{Name: "job", Token: lock.Token(), Fence: lock.Fence(), Rounds: 2}}, *numbered)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, reached(nodes))

		require.NoError(t, lock.Release(t.Context()))
		next := job(t, client)
		require.Equal(t, lock.Fence()+1, next.Fence())
		require.Equal(t, 1, (*numbered)[1].Rounds, "the nodes agree again")
	})
}

// The number that a node gives in the second round belongs to a key that it has: what is
// asked for it comes after the SET has been answered.
func TestANumberIsAskedForAfterTheKeyOnEachNode(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		raise(nodes[0], time.Now().Add(time.Hour).UnixMicro())
		nodes[2].Slow(30 * time.Millisecond)
		lock := job(t, client)
		time.Sleep(time.Second)
		commands := nodes[2].Commands()
		require.Len(t, commands, 3)
		require.Equal(t, node.OpRaise, commands[1].Op, "it has learnt the fence meanwhile")
		require.Equal(t, node.OpNumber, commands[2].Op)
		require.Equal(t, 30*time.Millisecond, commands[2].Arrived.Sub(commands[0].Arrived))
		require.Greater(t, commands[2].Answer.Fence, lock.Fence())
	})
}

// divided is a node that adds its own to every number.
type divided struct {
	node.Node
	own int64
}

func (n divided) Send(r *node.Request) {
	if r.Begin() {
		n.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if a.Fence > 0 {
				a.Fence += n.own
			}
			r.Answer(a)
		}))
	}
}

func TestAQuorumThatAgreesOnNoNumberGivesNoLock(t *testing.T) {
	trace, numbered := rounds()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client, err := redlock.NewFrom([]node.Node{divided{nodes[0], 0}, divided{nodes[1], 1}, divided{nodes[2], 2}},
			&redlock.Options{Fencing: true, Trace: trace})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.NotErrorIs(t, err, redlock.ErrSplit)
		q := quorumError(t, err)
		require.True(t, q.Numbers)
		require.ErrorContains(t, err, "no quorum of nodes on a fencing token: the nodes issued different tokens (2 of 3 nodes said yes, need 2)")
		require.Contains(t, q.Detail(), fmt.Sprintf("node-1: yes with fencing token %d", q.Nodes[0].Fence))
		require.Equal(t, q.Nodes[0].Fence+1, q.Nodes[1].Fence)

		require.Len(t, *numbered, 8, "each try of TryAcquire")
		for _, i := range *numbered {
			require.Zero(t, i.Fence)
			require.Equal(t, 2, i.Rounds, "never a third")
		}
		synctest.Wait()
		require.Zero(t, keys(nodes))
	})
}

// robbed is a node whose lock becomes another's before it can be asked for a second number.
type robbed struct{ *redlocktest.Node }

func (n robbed) Send(r *node.Request) {
	if r.Op == node.OpNumber {
		n.Set(r.Key, "0123456789012345678901234567890123456789/another", time.Minute)
	}
	n.Node.Send(r)
}

// Otherwise the fence could be smaller than that of a lock which was held before this one.
func TestAnAttemptWhoseKeysAreGoneGetsNoFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []node.Node
		for i, n := range redlocktest.Nodes(3) {
			raise(n, time.Now().Add(time.Duration(i)*time.Hour).UnixMicro())
			all = append(all, robbed{n})
		}
		client, err := redlock.NewFrom(all, &redlock.Options{Fencing: true})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
	})
}

// plainNode does not know of fences: it drops what a command says about them.
type plainNode struct{ node.Node }

func (n plainNode) Send(r *node.Request) {
	c := node.Command{Op: r.Op, Key: r.Key, Value: r.Value, TTL: r.TTL}
	if r.Begin() {
		n.Node.Send(node.NewRequest(&c, r.Timeout, func(a node.Answer) { r.Answer(a) }))
	}
}

func TestAYesWithoutANumberIsAFault(t *testing.T) {
	for plain := range 4 {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(3)
			mixed := make([]node.Node, len(nodes))
			for i, n := range nodes {
				if mixed[i] = n; i < plain {
					mixed[i] = plainNode{n}
				}
			}
			client, err := redlock.NewFrom(mixed, &redlock.Options{Fencing: true})
			require.NoError(t, err)
			defer client.Close()
			lock, err := client.Acquire(t.Context(), "job", time.Minute) // waiting cannot help
			if plain < 2 {
				require.NoError(t, err)
				require.NoError(t, lock.Extend(t.Context(), time.Minute))
				require.NoError(t, lock.Release(t.Context()))
			} else {
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				require.ErrorContains(t, err, "the node does not support Options.Fencing")
				require.Equal(t, redlock.NodeFaulty, client.Health()[0].State)
			}
			synctest.Wait()
			require.Zero(t, keys(nodes))
		})
	}
}

// What ends an acquisition between its rounds, and what it returns.
func TestAnAcquisitionThatEndsBetweenItsRoundsLeavesNothing(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	for says, c := range map[string]struct {
		at   time.Duration // half a round trip later if zero
		end  func(t *testing.T, client *redlock.Client, cancel func(), nodes []*redlocktest.Node)
		want error
		left int
	}{
		"the caller cancels": {
			end:  func(_ *testing.T, _ *redlock.Client, cancel func(), _ []*redlocktest.Node) { cancel() },
			want: context.Canceled,
		},
		"the client shuts down": {
			end: func(t *testing.T, client *redlock.Client, _ func(), _ []*redlocktest.Node) {
				go func() { assert.NoError(t, client.Shutdown(context.Background())) }()
			},
			want: redlock.ErrClosed,
		},
		"the client closes": {
			end:  func(_ *testing.T, client *redlock.Client, _ func(), _ []*redlocktest.Node) { client.Close() },
			want: redlock.ErrClosed, left: 3, // they run out
		},
		"two nodes hang": {
			at: roundTrip / 2, // what they carried out before they still answer
			end: func(_ *testing.T, _ *redlock.Client, _ func(), nodes []*redlocktest.Node) {
				nodes[0].Hang()
				nodes[1].Hang()
				time.AfterFunc(10*time.Second, func() { nodes[0].Up(); nodes[1].Up() })
			},
			want: redlock.ErrNoQuorum,
		},
		"two nodes are killed": {
			end: func(_ *testing.T, _ *redlock.Client, _ func(), nodes []*redlocktest.Node) {
				nodes[0].Down()
				nodes[1].Down()
				time.AfterFunc(10*time.Second, func() { nodes[0].Up(); nodes[1].Up() })
			},
			want: redlock.ErrNoQuorum,
		},
	} {
		t.Run(says, func(t *testing.T) {
			withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
				raise(nodes[0], time.Now().Add(time.Hour).UnixMicro())
				raise(nodes[1], time.Now().Add(2*time.Hour).UnixMicro())
				for _, n := range nodes {
					n.Slow(roundTrip)
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				time.AfterFunc(cmp.Or(c.at, roundTrip+roundTrip/2), func() { c.end(t, client, cancel, nodes) })
				start := time.Now()
				_, err := client.TryAcquire(ctx, "job", time.Minute)
				require.ErrorIs(t, err, c.want)
				require.LessOrEqual(t, time.Since(start), 2*caseTimeout, "an attempt takes two rounds at most")
				for _, n := range nodes {
					require.Equal(t, 1, n.Count(node.OpNumber))
				}
				time.Sleep(20 * time.Second)
				require.Equal(t, c.left, keys(nodes))
			})
		})
	}
}

// Releases, undos and searches leave the counters alone, and so does the mark of MinHold:
// what was given once is never given again.
func TestNothingTakesANumberBack(t *testing.T) {
	withFencing(t, 3, redlock.Options{MinHold: 30 * time.Second}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		require.NoError(t, lock.Release(t.Context()))
		value, _, _ := nodes[0].Get("job")
		require.True(t, strings.HasSuffix(value, node.MarkSuffix), value)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, reached(nodes))
		time.Sleep(time.Minute)

		nodes[0].Down()
		nodes[1].DropReplies(1)
		_, err := client.TryAcquire(t.Context(), "job", time.Minute) // undone, and searched for
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		nodes[0].Up()
		time.Sleep(2 * time.Minute)
		require.Zero(t, keys(nodes))
		after := reached(nodes)
		require.Equal(t, lock.Fence(), after[0])
		require.Greater(t, after[1], lock.Fence())
		require.Equal(t, after[1], after[2])
		require.Greater(t, job(t, client).Fence(), after[1])
	})
}

// A refused acquisition costs a node nothing, and learns at once who is in the way.
func TestARefusalGivesNoNumberAndNamesTheHolder(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		lock := job(t, client)
		other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Owner: "other"})
		_, err := other.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, reached(nodes))
		found, err := client.Look(t.Context(), "job")
		require.NoError(t, err)
		holder, ok := found.Holder()
		require.True(t, ok)
		require.Equal(t, lock.Token(), holder.Token)
	})
}

// leavingNode loses the key that is in the way as soon as it has refused an acquisition.
type leavingNode struct{ *redlocktest.Node }

func (n leavingNode) Send(r *node.Request) {
	if r.Begin() {
		n.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if r.Op == node.OpAcquire && a.Vote == node.VoteForeign {
				n.Delete(r.Key)
			}
			r.Answer(a)
		}))
	}
}

// A refusal names a token that may be that of an attempt about to fail. A holder that is
// gone when the attempt is undone holds nothing, and nobody may skip the job because of it.
func TestAHolderThatIsGoneAtTheUndoIsNone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var nodes []node.Node
		for _, n := range redlocktest.Nodes(3) {
			n.Set("job", strings.Repeat("5", 40)+"/about to fail", time.Minute)
			nodes = append(nodes, leavingNode{n})
		}
		client, err := redlock.NewFrom(nodes, &redlock.Options{Fencing: true})
		require.NoError(t, err)
		defer client.Close()
		job(t, client)
	})
}

// A node that has forgotten its counters, or was away when the lock was acquired, learns
// the fence from the next extension, or when it is given the key back.
func TestExtensionsTeachTheFence(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		nodes[2].Down()
		lock := job(t, client)
		nodes[2].Up()
		nodes[0].Forget()
		nodes[0].Set("job", valueOf(nodes[1]), time.Minute) // only the counter is gone
		require.Equal(t, []int64{0, lock.Fence(), 0}, reached(nodes))
		require.NoError(t, lock.Extend(t.Context(), time.Minute))
		synctest.Wait()
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, reached(nodes))
	})
}

// A quorum may have counted further than all others. If one of its nodes forgot the fence before
// the others learnt it, the next lock could have a smaller one.
func TestAFenceAboveWhatWasAskedForIsSpreadToAllNodes(t *testing.T) {
	for rounds, apart := range []int64{0, 1} { // unlike numbers need a second round
		withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
			ahead := time.Now().Add(time.Hour).UnixMicro()
			raise(nodes[0], ahead)
			raise(nodes[1], ahead+apart)
			nodes[2].Set("job", "another's", time.Minute) // it gives no number
			lock := job(t, client)
			require.Greater(t, lock.Fence(), ahead+int64(rounds))
			synctest.Wait()
			require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, reached(nodes))
		})
	}
}

func valueOf(n *redlocktest.Node) string {
	value, _, _ := n.Get("job")
	return value
}

// All that remembers the fence is gone, and the clock of the next client is a day behind:
// only the store knows, and tells.
func TestRaiseFenceHealsWhatTheNodesHaveForgotten(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		had := job(t, client).Fence()
		for _, n := range nodes {
			n.Forget()
		}
		behind := clock.NewSkewed(nil)
		behind.StepWall(-time.Hour)
		late := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: behind})
		lock := job(t, late)
		require.Less(t, lock.Fence(), had)
		require.NoError(t, lock.Release(t.Context()))

		nodes[0].Hang() // a quorum is enough
		require.NoError(t, late.RaiseFence(t.Context(), "job", had))
		lock = job(t, late)
		require.Greater(t, lock.Fence(), had)
		require.NoError(t, lock.Release(t.Context()))

		nodes[1].Down()
		err := late.RaiseFence(t.Context(), "job", had)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.ErrorContains(t, err, `redlock: raise "job": no quorum of nodes`)
	})
}

// The time of day stands in for counters that are lost, on all nodes at once.
func TestFencesGrowWithTheClockWhereAllCountersAreLost(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		last := int64(0)
		for range 100 {
			other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true})
			lock := job(t, other)
			require.Greater(t, lock.Fence(), last)
			last = lock.Fence()
			for _, n := range nodes {
				n.Forget()
			}
			time.Sleep(time.Microsecond)
		}
	})
}

// Another may have had the lock, and written, since a caller began to wait.
func TestTheFenceOfACallerThatHasWaitedIsNotAsOldAsItsWait(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		job(t, client)
		var forgotten time.Time
		time.AfterFunc(10*time.Second, func() {
			forgotten = time.Now()
			for _, n := range nodes {
				n.Forget()
			}
		})
		other := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true})
		lock, err := other.Acquire(t.Context(), "job", time.Minute)
		require.NoError(t, err)
		require.GreaterOrEqual(t, lock.Fence(), forgotten.UnixMicro())
	})
}

func TestRaiseFenceChecksItsArguments(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		for _, fence := range []int64{-1, 0, redlock.MaxFence - 1<<40 + 1, redlock.MaxFence} {
			require.ErrorIs(t, client.RaiseFence(t.Context(), "job", fence), redlock.ErrInvalid, "%d", fence)
		}
		require.ErrorIs(t, client.RaiseFence(t.Context(), "", 1), redlock.ErrInvalid)
		require.ErrorIs(t, client.RaiseFence(t.Context(), fences, 1), redlock.ErrInvalid)
		require.ErrorIs(t, (*redlock.Client)(nil).RaiseFence(t.Context(), "job", 1), redlock.ErrInvalid)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, client.RaiseFence(cancelled, "job", 1), context.Canceled)
		require.Empty(t, nodes[0].Commands())
		require.NoError(t, client.RaiseFence(t.Context(), "job", redlock.MaxFence-1<<40))
		require.NoError(t, client.Close())
		require.ErrorIs(t, client.RaiseFence(t.Context(), "job", 1), redlock.ErrClosed)
	})
}

func TestTheNameOfTheCountersIsNoLock(t *testing.T) {
	withFencing(t, 3, redlock.Options{KeyPrefix: "locks:"}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		_, err := client.TryAcquire(t.Context(), fences, time.Minute)
		require.ErrorIs(t, err, redlock.ErrInvalid)
		_, err = client.Look(t.Context(), fences)
		require.ErrorIs(t, err, redlock.ErrInvalid)
		_, err = client.TryAcquire(t.Context(), "job", time.Minute, func(o *redlock.Options) { o.Fencing = false })
		require.ErrorIs(t, err, redlock.ErrInvalid)
		require.Empty(t, nodes[0].Commands())

		job(t, client)
		require.Equal(t, "locks:"+fences, nodes[0].Commands()[0].Fences)
	})
}

// A clock that is set back, or that was never set, makes no smaller numbers: the client
// goes on from its last.
func TestAClientsOwnClockThatIsSetBackDoesNoHarm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := clock.NewSkewed(nil), redlocktest.Nodes(1)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: c})
		last := int64(0)
		for _, step := range []time.Duration{0, -time.Hour, -50 * 365 * 24 * time.Hour, 0} {
			c.StepWall(step)
			lock := job(t, client)
			require.Greater(t, lock.Fence(), last, "after %v", step)
			last = lock.Fence()
			require.NoError(t, lock.Release(t.Context()))
			nodes[0].Forget()
		}
		unset := redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Clock: c})
		require.EqualValues(t, 1, job(t, unset).Fence())
	})
}

func TestTheFenceIsShownAndTold(t *testing.T) {
	var acquired atomic.Int64
	trace := &redlock.Trace{AcquireDone: func(_ context.Context, i redlock.AcquireDoneInfo) { acquired.Store(i.Fence) }}
	withFencing(t, 3, redlock.Options{Trace: trace}, func(t *testing.T, client *redlock.Client, _ []*redlocktest.Node) {
		lock := job(t, client)
		require.Equal(t, lock.Fence(), acquired.Load())
		require.Contains(t, lock.String(), fmt.Sprintf(" fence %d ", lock.Fence()))
		var shown strings.Builder
		slog.New(slog.NewTextHandler(&shown, nil)).Info("work", "lock", lock)
		require.Contains(t, shown.String(), fmt.Sprintf("lock.fence=%d", lock.Fence()))
	})
}

func TestAServerWithoutMemoryTakesNoFencedLock(t *testing.T) {
	withFencing(t, 3, redlock.Options{}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		full := errors.New("OOM command not allowed when used memory > 'maxmemory'")
		nodes[0].Answer(full)
		lock := job(t, client)
		require.NoError(t, lock.Release(t.Context()))
		nodes[1].Answer(full)
		_, err := client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.False(t, quorumError(t, err).Numbers)
	})
}

// A counting node gives numbers to other locks before it is asked for the second one of an attempt.
type counting struct {
	*redlocktest.Node
	next int64
}

func (n counting) Send(r *node.Request) {
	if r.Op == node.OpNumber {
		raise(n.Node, n.next)
	}
	n.Node.Send(r)
}

// Names share counters. What others are given between the rounds of an attempt does not spoil its fence.
func TestTheSecondRoundAsksForNumbersThatOthersHaveNotReached(t *testing.T) {
	trace, numbered := rounds()
	synctest.Test(t, func(t *testing.T) {
		ahead := time.Now().Add(time.Hour).UnixMicro()
		var nodes []node.Node
		for i, n := range redlocktest.Nodes(3) {
			raise(n, ahead-int64(i)) // any two nodes differ
			nodes = append(nodes, counting{n, ahead + 10*int64(i+1)})
		}
		client, err := redlock.NewFrom(nodes, &redlock.Options{Fencing: true, Trace: trace})
		require.NoError(t, err)
		defer client.Close()
		lock := job(t, client)
		require.Greater(t, lock.Fence(), ahead)
		require.Len(t, *numbered, 1, "the first attempt has got the lock")
		require.Equal(t, 2, (*numbered)[0].Rounds)
	})
}

// Numbers from such a clock would be those of centuries to come, and all others would have to go on from there.
func TestAClockThatIsCenturiesAheadUsesUpNoFences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clock.NewSkewed(nil)
		c.StepWall(250 * 365 * 24 * time.Hour)
		client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Fencing: true, Clock: c})
		require.EqualValues(t, 1, job(t, client).Fence())
	})
}
