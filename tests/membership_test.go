package tests

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// These tests cover a deployment that changes the set of nodes, during which clients with the old
// list and clients with the new list share locks.

const listTTL = 2 * time.Second

var listGuards = map[string]redlock.Options{
	"no guard":      {Fencing: true},
	"restart guard": {Fencing: true, RestartGuard: listTTL},
	"loss guard":    {Fencing: true, LossGuard: listTTL},
	"both guards":   {Fencing: true, RestartGuard: listTTL, LossGuard: listTTL},
}

// nodesAheadOfTheClock returns nodes whose fencing counters for "job" are a day ahead of the wall
// clock, so that only the counters keep the tokens in order.
func nodesAheadOfTheClock(count int) []*redlocktest.Node {
	nodes := redlocktest.Nodes(count)
	for _, n := range nodes {
		raise(n, time.Now().Add(24*time.Hour).UnixMicro())
	}
	return nodes
}

// partitionedClient returns a client whose requests to node i fail unless reaches(i) is true.
func partitionedClient(t *testing.T, list []*redlocktest.Node, opts redlock.Options, reaches func(i int) bool) *redlock.Client {
	c := &fixture{t: t, nodes: list}
	return c.interceptedClient(&opts, func(i int, conn node.Node, r *node.Request) {
		if reaches(i) {
			conn.Send(r)
		} else if r.Begin() {
			r.Answer(node.Answer{Vote: node.VoteError, Err: errors.New("unreachable")})
		}
	})
}

// A listHistory counts the grants of one lock and the violations among them.
type listHistory struct {
	mu          sync.Mutex
	latest      *redlock.Lock
	grants      [2]int // number of grants for each node list
	overlaps    int
	staleTokens int
}

func (h *listHistory) add(list int, lock *redlock.Lock) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.latest != nil && h.latest.Err() == nil {
		h.overlaps++
	}
	if lock.Fence() <= h.latest.Fence() {
		h.staleTokens++
	}
	h.latest = lock
	h.grants[list]++
}

// contendAcrossLists lets two clients of each list compete for a lock for a minute. Every client
// keeps losing and regaining a random minority of its nodes. With the restart guard, nodes also
// restart without their keys. They keep their counters, because no guard protects those.
func contendAcrossLists(t *testing.T, seed uint64, opts redlock.Options, lists [2][]*redlocktest.Node) *listHistory {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var (
		history listHistory
		clients sync.WaitGroup
	)
	for id := range 4 {
		list, began := lists[id%2], time.Now()
		client := partitionedClient(t, list, opts, func(i int) bool {
			random := rand.New(rand.NewPCG(seed<<8|uint64(id), uint64(time.Since(began)/(3*listTTL))))
			return !slices.Contains(random.Perm(len(list))[:(len(list)-1)/2], i) || random.IntN(4) == 0
		})
		random := rand.New(rand.NewPCG(seed, uint64(id)))
		clients.Go(func() {
			for ctx.Err() == nil {
				time.Sleep(time.Duration(random.Int64N(int64(listTTL))))
				_ = client.Do(ctx, "job", listTTL, func(_ context.Context, lock *redlock.Lock) error {
					history.add(id%2, lock)
					time.Sleep(time.Duration(random.Int64N(int64(listTTL / 2))))
					return nil
				})
			}
		})
	}
	for random := rand.New(rand.NewPCG(seed, 4)); opts.RestartGuard > 0 && ctx.Err() == nil; {
		time.Sleep(time.Duration(random.Int64N(int64(4 * listTTL))))
		i := random.IntN(len(lists[1]))
		counter := counters(lists[1])[i]
		lists[1][i].Restart()
		raise(lists[1][i], counter)
	}
	clients.Wait()
	return &history
}

func TestListsThatDifferByOneNodeExcludeEachOtherAndKeepTokensInOrder(t *testing.T) {
	for name, opts := range listGuards {
		for size := 2; size <= 4; size++ {
			if sampling.Enabled() && size != 3 {
				continue
			}
			t.Run(fmt.Sprintf("%s, %d and %d nodes", name, size, size+1), func(t *testing.T) {
				var grants [2]int
				for seed := range uint64(2) {
					synctest.Test(t, func(t *testing.T) {
						nodes := nodesAheadOfTheClock(size + 1)
						history := contendAcrossLists(t, seed, opts, [2][]*redlocktest.Node{nodes[:size], nodes})
						assert.Zero(t, history.overlaps, "overlaps with seed %d", seed)
						assert.Zero(t, history.staleTokens, "stale tokens with seed %d", seed)
						grants[0] += history.grants[0]
						grants[1] += history.grants[1]
					})
				}
				t.Log("grants by list:", grants)
				assert.GreaterOrEqual(t, min(grants[0], grants[1]), 10)
			})
		}
	}
}

func TestListsThatDifferByTwoNodesAdmitTwoHolders(t *testing.T) {
	for name, lists := range map[string]func(nodes []*redlocktest.Node) [2][]*redlocktest.Node{
		"one swapped": func(nodes []*redlocktest.Node) [2][]*redlocktest.Node {
			return [2][]*redlocktest.Node{nodes[:3], nodes[1:4]}
		},
		"two added": func(nodes []*redlocktest.Node) [2][]*redlocktest.Node {
			return [2][]*redlocktest.Node{nodes[:3], nodes}
		},
	} {
		t.Run(name, func(t *testing.T) {
			overlaps, staleTokens := 0, 0
			for seed := range uint64(2) {
				synctest.Test(t, func(t *testing.T) {
					history := contendAcrossLists(t, seed, listGuards["no guard"], lists(nodesAheadOfTheClock(5)))
					overlaps += history.overlaps
					staleTokens += history.staleTokens
				})
			}
			t.Logf("%d overlaps, %d stale tokens", overlaps, staleTokens)
			assert.Positive(t, overlaps)
			assert.Positive(t, staleTokens)
		})
	}
}

// A mixedCase is a lock holder, and another client whose node list has one node more or fewer.
type mixedCase struct {
	nodes []*redlocktest.Node
	lock  *redlock.Lock
	other *redlock.Client

	// shortOfQuorum is set if the holder's list has an odd length and the key is on a bare quorum
	// of it, which is not a quorum of the other list.
	shortOfQuorum bool
}

// forEveryQuorum runs test for each quorum on which a holder can have its key, with lists of two to
// five nodes.
func forEveryQuorum(t *testing.T, opts redlock.Options, test func(t *testing.T, c mixedCase)) {
	opts.Owner = "holder"
	for _, sizes := range [][2]int{{2, 3}, {3, 2}, {3, 4}, {4, 3}, {4, 5}, {5, 4}} {
		own, other := sizes[0], sizes[1]
		for voters := range uint(1) << own {
			copies, shared := bits.OnesCount(voters), bits.OnesCount(voters&(1<<other-1))
			if copies <= own/2 {
				continue
			}
			t.Run(fmt.Sprintf("key on %0*b, other list of %d", own, voters, other), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					nodes := redlocktest.Nodes(max(own, other))
					holder := partitionedClient(t, nodes[:own], opts, func(i int) bool { return voters&(1<<i) != 0 })
					lock, err := holder.TryAcquire(t.Context(), "job", listTTL)
					require.NoError(t, err)
					synctest.Wait()
					test(t, mixedCase{
						nodes: nodes, lock: lock, other: redlocktest.NewClient(t, nodes[:other], &opts),
						shortOfQuorum: own%2 == 1 && copies == own/2+1 && shared <= other/2,
					})
				})
			})
		}
	}
}

// admitsSecondHolder reports whether the other client gets the lock while the holder has it.
func (c mixedCase) admitsSecondHolder(t *testing.T) bool {
	_, err := c.other.TryAcquire(t.Context(), "job", listTTL)
	return err == nil && c.lock.Err() == nil
}

// eraseOneCopy calls erase for the first node that has the key. Both lists include that node.
func (c mixedCase) eraseOneCopy(erase func(*redlocktest.Node)) {
	erase(c.nodes[slices.IndexFunc(c.nodes, func(n *redlocktest.Node) bool { return n.Len() > 0 })])
}

func TestTheRestartGuardProtectsAHolderFromTheOtherList(t *testing.T) {
	for _, name := range []string{"restart guard", "both guards"} {
		t.Run(name, func(t *testing.T) {
			forEveryQuorum(t, listGuards[name], func(t *testing.T, c mixedCase) {
				c.eraseOneCopy((*redlocktest.Node).Restart)
				assert.False(t, c.admitsSecondHolder(t))
			})
		})
	}
}

// The loss guard never delays a client whose node list has an even length, although its quorum may
// share only one node with a bare quorum of an odd-length list. docs/guarantees.md states this
// limit.
func TestTheLossGuardProtectsAHolderFromTheOtherListUnlessItsQuorumIsBare(t *testing.T) {
	forEveryQuorum(t, listGuards["loss guard"], func(t *testing.T, c mixedCase) {
		c.eraseOneCopy((*redlocktest.Node).Forget)
		assert.Equal(t, c.shortOfQuorum, c.admitsSecondHolder(t))
	})
}

func TestTheOtherListSeesALeaderUnlessItsQuorumIsBare(t *testing.T) {
	forEveryQuorum(t, listGuards["no guard"], func(t *testing.T, c mixedCase) {
		leader, err := c.other.Leader(t.Context(), "job")
		require.NoError(t, err)
		assert.Equal(t, !c.shortOfQuorum, leader == "holder")
		assert.False(t, c.admitsSecondHolder(t))
	})
}

func TestTheOtherListResumesATicketUnlessItsQuorumIsBare(t *testing.T) {
	forEveryQuorum(t, listGuards["no guard"], func(t *testing.T, c mixedCase) {
		resumed, err := c.other.Resume(t.Context(), detach(t, c.lock), listTTL)
		if c.shortOfQuorum {
			require.ErrorIs(t, err, redlock.ErrLost)
			return
		}
		require.NoError(t, err)
		assert.Greater(t, resumed.Fence(), c.lock.Fence())
	})
}

// For some names, clients with the longer list queue on the node that the shorter list lacks.
// Releases by clients with the shorter list do not wake those waiters, so they get fewer turns.
func TestABusyLockStaysInUseWhenTheListsChooseDifferentQueueNodes(t *testing.T) {
	const turns, hold = 40, 100 * time.Millisecond
	uneven := 0
	for job := range 8 {
		synctest.Test(t, func(t *testing.T) {
			nodes, opts := redlocktest.Nodes(4), listGuards["both guards"]
			for i, n := range nodes {
				n.Slow(time.Duration(200+37*i) * time.Microsecond)
			}
			ctx, cancel := context.WithTimeout(t.Context(), turns*hold)
			defer cancel()
			var (
				history listHistory
				clients sync.WaitGroup
			)
			for id := range 4 {
				client := redlocktest.NewClient(t, nodes[:3+id%2], &opts)
				clients.Go(func() {
					for ctx.Err() == nil {
						_ = client.Do(ctx, fmt.Sprint("job", job), listTTL, func(_ context.Context, lock *redlock.Lock) error {
							history.add(id%2, lock)
							time.Sleep(hold)
							return nil
						})
					}
				})
			}
			clients.Wait()
			assert.Zero(t, history.overlaps)
			assert.Greater(t, history.grants[0]+history.grants[1], turns*3/4)
			if history.grants[1] < turns/3 {
				uneven++
			}
		})
	}
	assert.Positive(t, uneven, "no name has the added node as its queue node")
	assert.Less(t, uneven, 4, "most names keep their queue node")
}

// A lock can outlast the deployment that acquired it, for example as a ticket. The runbook
// therefore waits for the longest TTL between two deployments.
func TestALockOfTheOldListMustExpireBeforeTheSecondNodeIsAdded(t *testing.T) {
	for _, wait := range []time.Duration{0, listTTL} {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(5)
			old := partitionedClient(t, nodes[:3], redlock.Options{}, func(i int) bool { return i < 2 })
			lock, err := old.TryAcquire(t.Context(), "job", listTTL)
			require.NoError(t, err)
			time.Sleep(wait)
			c := mixedCase{lock: lock, other: redlocktest.NewClient(t, nodes, nil)}
			assert.Equal(t, wait == 0, c.admitsSecondHolder(t))
		})
	}
}
