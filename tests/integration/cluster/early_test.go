package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestAnAnnouncingSwapSucceedsAtEveryStepOfAMigration(t *testing.T) {
	t.Parallel()
	checkAnnouncement(t, startCluster(t, clusterConfig{masters: 2}))
}

// checkAnnouncement sends a swap with Hold as the runbook's user. The script does not declare the
// queue's key, so the swap must succeed even if the other master has the queue.
func checkAnnouncement(t *testing.T, c *testCluster) {
	addRunbookUser(t, c)
	from, to := c.masters[0], c.masters[1]
	for _, step := range []struct {
		name                                       string
		migrating, lockMoved, queueMoved, notifies bool
	}{
		{name: "no migration", notifies: true},
		{name: "moved nothing", migrating: true, notifies: true},
		{name: "moved the lock", migrating: true, lockMoved: true},
		{name: "moved the queue", migrating: true, queueMoved: true},
		{name: "moved both", migrating: true, lockMoved: true, queueMoved: true, notifies: true},
	} {
		for _, fencing := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s,fencing=%v", step.name, fencing), func(t *testing.T) {
				key := c.nameIn(0, aclPrefix+t.Name())
				value := strings.Repeat("0", 40) + "/holder"
				swap := node.Command{Op: node.OpSwap, Key: key, Value: value, Old: value, TTL: longTTL}
				if fencing {
					swap.Fences, swap.Fence = aclPrefix+"redlock:fences", 1
				}
				holder := openRunbookNode(t, from)
				first := <-send(holder, swap)
				require.Equal(t, node.VoteYes, first.Vote, "%v", first.Err)
				waiter := openRunbookNode(t, from)
				poll := node.Command{Op: node.OpQueue, Key: key, Value: strings.Repeat("1", 40) + "/waiter", TTL: longTTL, Wait: node.MaxWait}
				polled := send(waiter, poll)
				queue, queueOwner := cluster.QueueKey(key), from
				waitUntil(t, "the waiter is queued", func() bool { return from.Do("ZCARD", queue) == int64(1) })

				if step.migrating {
					m := c.beginMigration(key, from, to)
					defer m.finish()
					if step.lockMoved {
						m.move(key)
						m.move(cluster.CounterKey(aclPrefix+"redlock:fences", cluster.Slot(key))) // a fenced swap needs both keys
					}
					if step.queueMoved {
						m.move(queue)
						queueOwner = to
					}
				}
				swap.Hold = 1500 * time.Microsecond
				answer := <-send(holder, swap)
				require.Equal(t, node.VoteYes, answer.Vote, "%v", answer.Err)
				assert.True(t, answer.Replaced)
				if fencing {
					assert.Equal(t, first.Fence+1, answer.Fence)
				}
				assert.Contains(t, queueOwner.Do("CLUSTER", "GETKEYSINSLOT", c.slot(key), 10), queue)
				if step.notifies {
					waitUntil(t, "an announcement ends a poll", func() bool {
						select {
						case notice := <-polled:
							require.Equal(t, node.VoteQueued, notice.Vote, "%v", notice.Err)
							if notice.Next {
								return true
							}
							polled = send(waiter, poll) // the machine has stalled for a whole poll
						default:
							<-send(holder, swap)
						}
						return false
					})
				}
			})
		}
	}
}

// openRunbookNode returns a node that logs in as the user of addRunbookUser.
func openRunbookNode(t *testing.T, seed *server) node.Node {
	login := &redis.ClusterOptions{Addrs: []string{seed.String()}, Username: "locks", Password: "PASSWORD"}
	n, err := redisnodetest.NewCluster(login, fixture.Timeout)
	require.NoError(t, err)
	t.Cleanup(func() { n.Close() })
	return n
}

// send returns a channel that receives the node's answer to command.
func send(n node.Node, command node.Command) <-chan node.Answer {
	answer := make(chan node.Answer, 1)
	n.Send(node.NewRequest(&command, fixture.Timeout, func(a node.Answer) { answer <- a }))
	return answer
}
