package tests

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// rounds returns a trace that records each attempt's fencing token and number of rounds.
func rounds() (*redlock.Trace, *[]redlock.FencedInfo) {
	var all []redlock.FencedInfo
	return &redlock.Trace{Fenced: func(_ context.Context, i redlock.FencedInfo) { all = append(all, i) }}, &all
}

// The validity must still count from the first round, because that round starts the keys' TTL.
func TestDifferentFencingTokensCauseASecondRound(t *testing.T) {
	trace, fenced := rounds()
	withFencing(t, 3, redlock.Options{Trace: trace}, func(t *testing.T, client *redlock.Client, nodes []*redlocktest.Node) {
		ahead := time.Now().Add(time.Hour).UnixMicro()
		raise(nodes[0], ahead)
		raise(nodes[1], ahead-1000) // no two counters are equal
		for _, n := range nodes {
			n.Slow(10 * time.Millisecond)
		}
		lock := job(t, client)
		require.Greater(t, lock.Fence(), ahead)
		require.Equal(t, time.Minute-driftOf(time.Minute)-20*time.Millisecond, lock.Remaining())
		require.Equal(t, []redlock.FencedInfo{{Name: "job", Token: lock.Token(), Fence: lock.Fence(), Rounds: 2}}, *fenced)
		require.Equal(t, []int64{lock.Fence(), lock.Fence(), lock.Fence()}, counters(nodes))

		require.NoError(t, lock.Release(t.Context()))
		next := job(t, client)
		require.Equal(t, lock.Fence()+1, next.Fence())
		require.Equal(t, 1, (*fenced)[1].Rounds, "the nodes agree again")
	})
}

// A node issues a token in the second round only if it has the lock's key, so the client must wait
// for that node's reply to the SET first.
func TestTheSecondFencingRoundFollowsTheSetOnEachNode(t *testing.T) {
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

// An offsetFenceNode adds offset to every fencing token that it returns.
type offsetFenceNode struct {
	node.Node
	offset int64
}

func (n offsetFenceNode) Send(r *node.Request) {
	if r.Begin() {
		n.Node.Send(node.NewRequest(r.Command, r.Timeout, func(a node.Answer) {
			if a.Fence > 0 {
				a.Fence += n.offset
			}
			r.Answer(a)
		}))
	}
}

func TestAnAttemptFailsIfNoQuorumAgreesOnAFence(t *testing.T) {
	trace, fenced := rounds()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		client, err := redlock.NewFrom([]node.Node{offsetFenceNode{nodes[0], 0}, offsetFenceNode{nodes[1], 1}, offsetFenceNode{nodes[2], 2}},
			&redlock.Options{Fencing: true, Trace: trace})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrNoQuorum)
		require.NotErrorIs(t, err, redlock.ErrSplit)
		q := quorumError(t, err)
		require.True(t, q.Numbers)
		require.ErrorContains(t, err, "no quorum of nodes on a fencing token: the nodes issued different tokens (2 of 3 nodes said yes, need 2; did not wait for 1)")
		require.Contains(t, q.Detail(), fmt.Sprintf("node-1: yes with fencing token %d", q.Nodes[0].Fence))
		require.Equal(t, q.Nodes[0].Fence+1, q.Nodes[1].Fence)

		require.Len(t, *fenced, 8, "each try of TryAcquire")
		for _, i := range *fenced {
			require.Zero(t, i.Fence)
			require.Equal(t, 2, i.Rounds, "never a third")
		}
		synctest.Wait()
		require.Zero(t, keys(nodes))
	})
}

// A takeoverNode replaces the key with another client's key just before the second fencing round.
type takeoverNode struct{ *redlocktest.Node }

func (n takeoverNode) Send(r *node.Request) {
	if r.Op == node.OpNumber {
		n.Set(r.Key, "0123456789012345678901234567890123456789/another", time.Minute)
	}
	n.Node.Send(r)
}

// Otherwise the fencing token could be smaller than the token of an earlier holder.
func TestAnAttemptWhoseKeysAreGoneGetsNoFence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []node.Node
		for i, n := range redlocktest.Nodes(3) {
			raise(n, time.Now().Add(time.Duration(i)*time.Hour).UnixMicro())
			all = append(all, takeoverNode{n})
		}
		client, err := redlock.NewFrom(all, &redlock.Options{Fencing: true})
		require.NoError(t, err)
		defer client.Close()
		_, err = client.TryAcquire(t.Context(), "job", time.Minute)
		require.ErrorIs(t, err, redlock.ErrHeld)
	})
}

func TestAnAcquisitionThatEndsBetweenItsRoundsLeavesNothing(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	for name, c := range map[string]struct {
		at   time.Duration // when the test calls c.end; zero means during the second round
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
			want: redlock.ErrClosed, left: 3, // the keys are left to expire
		},
		"two nodes hang": {
			at: roundTrip / 2, // the replies of the first round are already in flight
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
		t.Run(name, func(t *testing.T) {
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
				require.LessOrEqual(t, time.Since(start), 2*nodeTimeout, "an attempt takes two rounds at most")
				for _, n := range nodes {
					require.Equal(t, 1, n.Count(node.OpNumber))
				}
				time.Sleep(20 * time.Second)
				require.Equal(t, c.left, keys(nodes))
			})
		})
	}
}

// A busyCounterNode raises its counter to n.next just before the second fencing round, as
// acquisitions of other names would.
type busyCounterNode struct {
	*redlocktest.Node
	next int64
}

func (n busyCounterNode) Send(r *node.Request) {
	if r.Op == node.OpNumber {
		raise(n.Node, n.next)
	}
	n.Node.Send(r)
}

// Several names share a counter. Tokens that other locks get between the two rounds of an attempt
// must not make that attempt fail.
func TestTheSecondRoundToleratesOtherLocksOnTheSameCounter(t *testing.T) {
	trace, fenced := rounds()
	synctest.Test(t, func(t *testing.T) {
		ahead := time.Now().Add(time.Hour).UnixMicro()
		var nodes []node.Node
		for i, n := range redlocktest.Nodes(3) {
			raise(n, ahead-int64(i)) // no two counters are equal
			nodes = append(nodes, busyCounterNode{n, ahead + 10*int64(i+1)})
		}
		client, err := redlock.NewFrom(nodes, &redlock.Options{Fencing: true, Trace: trace})
		require.NoError(t, err)
		defer client.Close()
		lock := job(t, client)
		require.Greater(t, lock.Fence(), ahead)
		require.Len(t, *fenced, 1, "the first attempt has got the lock")
		require.Equal(t, 2, (*fenced)[0].Rounds)
	})
}
