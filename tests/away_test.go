package tests

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// These tests follow the rule Away in docs/algorithm.md.

// requireTimeToStop fails unless lock is lost, and standby starts soon after the default StopMargin has passed.
func requireTimeToStop(t *testing.T, lock *redlock.Lock, standby <-chan acquired) {
	t.Helper()
	<-lock.Done()
	lostAt := time.Now()
	requireLost(t, lock)

	got := <-standby
	require.NoError(t, got.err)
	assert.WithinRange(t, got.at, lostAt.Add(time.Second), lostAt.Add(defaultGrace+time.Second))
}

// requirePromptHandoff fails unless lock is still held, and standby gets it without a grace after its release.
func requirePromptHandoff(t *testing.T, lock *redlock.Lock, standby <-chan acquired) {
	t.Helper()
	released := time.Now()
	require.NoError(t, lock.Release(t.Context()))

	got := <-standby
	require.NoError(t, got.err)
	assert.Less(t, got.at.Sub(released), defaultGrace/2) // until it resubscribes, the standby must poll
}

func TestTheGraceCountsFromTheFirstReplyWithoutAnError(t *testing.T) {
	const rejecting = 10 * time.Second
	for _, count := range []int{1, 3} {
		for _, reply := range []string{loadingReply, busyReply} {
			t.Run(fmt.Sprintf("Redis, %d nodes, %s", count, reply), func(t *testing.T) {
				withNetwork(t, count, 2*ms, func(t *testing.T, n *network) {
					lock := mustAcquire(t, n.client(t, nil), jobTTL)
					standby := startStandby(t, n.client(t, nil))

					n.beginAtOnce(errorReplies(reply, rejecting))
					restartEmpty(20*ms, n.servers...)
					requireTimeToStop(t, lock, standby)
				})
			})

			t.Run(fmt.Sprintf("redlocktest, %d nodes, %s", count, reply), func(t *testing.T) {
				withFixture(t, count, nil, func(t *testing.T, c *fixture) {
					lock := mustAcquire(t, c.contender("holder"), jobTTL)
					standby := startStandby(t, c.client)

					c.each(func(n *redlocktest.Node) { n.Answer(errors.New(reply)) })
					time.AfterFunc(rejecting, func() { c.each(func(n *redlocktest.Node) { n.Answer(nil) }) })
					restartEmpty(20*ms, c.nodes...)
					requireTimeToStop(t, lock, standby)
				})
			})
		}
	}
}

func TestLoadingIsAnOutageEvenIfNoDialFails(t *testing.T) {
	for _, count := range []int{1, 3} {
		withFixture(t, count, nil, func(t *testing.T, c *fixture) {
			lock := mustAcquire(t, c.contender("holder"), jobTTL)
			standby := startStandby(t, c.client)

			for _, n := range c.nodes {
				n.Answer(errors.New(loadingReply))
				n.Restart()
				time.AfterFunc(300*ms, func() { n.Answer(nil) })
			}
			requireTimeToStop(t, lock, standby)
		})
	}
}

func TestARenewalThatWaitsToRetryDoesNotDelayAConfirmation(t *testing.T) {
	for loading := 2 * time.Second; loading < 3*time.Second; loading += 100 * ms {
		withNetwork(t, 1, 2*ms, func(t *testing.T, n *network) {
			lock := mustAcquire(t, n.client(t, nil), jobTTL)
			require.NoError(t, lock.KeepAlive(redlock.KeepAliveOptions{}))
			time.Sleep(jobTTL/3 - 100*ms) // the renewal and its retries find the node loading

			n.rejectUntil(time.Now().Add(loading), 0, loadingReply, packet.isLockCommand)
			restartEmpty(0, n.servers...)
			time.Sleep(loading + 60*ms) // the holder reads the key every 40 ms
			assert.ErrorIs(t, lock.Err(), redlock.ErrLost, "after %v of loading", loading)
		})
	}
}

func TestAWaiterHoldsBackAfterARestartThatAProxyHides(t *testing.T) {
	for _, count := range []int{1, 3} {
		for _, down := range []time.Duration{20 * ms, 1500 * ms, 2900 * ms} {
			t.Run(fmt.Sprintf("%d nodes, down for %v", count, down), func(t *testing.T) {
				withNetwork(t, count, 2*ms, func(t *testing.T, n *network) {
					lock := mustAcquire(t, connectTo(t, n.optionsWith(dialLikeHAProxy)), jobTTL)
					standby := startStandby(t, connectTo(t, n.optionsWith(dialLikeHAProxy)))

					go restartEmpty(down, n.servers...)
					requireTimeToStop(t, lock, standby)
				})
			})
		}
	}
}

func TestANodeThatIsSilentAfterARestartIsAway(t *testing.T) {
	for _, count := range []int{1, 3} {
		withFixture(t, count, nil, func(t *testing.T, c *fixture) {
			lock := mustAcquire(t, c.contender("holder"), jobTTL)
			standby := startStandby(t, c.client)

			for _, n := range c.nodes {
				n.Down() // after Restart, a waiter could win before Hang
				n.Forget()
				n.Hang()
				time.AfterFunc(time.Second, n.Resume)
			}
			requireTimeToStop(t, lock, standby)
		})
	}
}

// Each read times out long before the limit for a redial, so only the series of timeouts shows the outage.
func TestANodeThatConnectsButAnswersNoReadIsAway(t *testing.T) {
	withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.client(t, nil), jobTTL)
		standby := startStandby(t, n.client(t, nil))

		answersAt := time.Now().Add(3 * time.Second)
		n.setFault(func(p packet) fate {
			if p.isLockCommand() {
				return fate{delay: max(time.Until(answersAt), 0)}
			}
			return fate{}
		})
		restartEmpty(0, n.servers...)
		requireTimeToStop(t, lock, standby)
	})
}

func TestAHandshakeThatIsAlwaysSlowCausesNoGrace(t *testing.T) {
	const handshake = 2 * time.Second
	dialSlowly := func(ctx context.Context, _ int, dial dialFunc) (net.Conn, error) {
		if err := wait.For(ctx, handshake); err != nil {
			return nil, err
		}
		return dial(ctx)
	}

	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count, " nodes"), func(t *testing.T) {
			withNetwork(t, count, 2*ms, func(t *testing.T, n *network) {
				lock := mustAcquire(t, n.client(t, nil), jobTTL)
				standby := startStandby(t, connectTo(t, n.optionsWith(dialSlowly)))
				time.Sleep(2 * handshake) // the subscription has a handshake too

				n.closeConnections()
				time.Sleep(handshake + 100*ms)
				requirePromptHandoff(t, lock, standby)
			})
		})
	}
}

// After a lost connection, the client replaces the next one at its first timeout, and redials 500 ms later.
func TestOneSlowConnectionCausesNoGrace(t *testing.T) {
	withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
		client := n.client(t, nil)
		n.beginAtOnce(partition(10 * ms))
		_ = client.Ping(t.Context()) // loses its connections
		time.Sleep(3 * time.Second)

		lock := mustAcquire(t, n.client(t, nil), jobTTL)
		standby := startStandby(t, client)
		time.Sleep(time.Second)

		isEarly := func(_, p packet, age time.Duration) bool { return p.isLockCommand() && age < 10*ms }
		n.beginAtOnce(applyTo(fate{delay: time.Second}, isEarly))
		n.closeConnections()
		time.Sleep(1500 * ms)
		requirePromptHandoff(t, lock, standby)
	})
}

func TestARollingRestartWithLoadingCausesNoGrace(t *testing.T) {
	const loading = 3 * time.Second
	withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
		lock := mustAcquire(t, n.client(t, nil), jobTTL)
		standby := startStandby(t, n.client(t, nil))

		for i, server := range n.servers {
			n.rejectUntil(time.Now().Add(loading), i, loadingReply, packet.isLockCommand)
			restartEmpty(100*ms, server)
			time.Sleep(loading + 500*ms)
		}
		require.Empty(t, standby)
		requirePromptHandoff(t, lock, standby)
	})
}

func TestALockSurvivesARollingRestartWhoseUsersComeLate(t *testing.T) {
	withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
		lock := mustAcquire(t, connectTo(t, n.optionsWithPassword()), jobTTL)

		for i, server := range n.servers {
			n.rejectUntil(time.Now().Add(400*ms), i, wrongPassReply, packet.isLogin)
			restartEmpty(100*ms, server)
			time.Sleep(time.Second)
		}

		_, err := n.client(t, nil).TryAcquire(t.Context(), lockName, jobTTL)
		require.ErrorIs(t, err, redlock.ErrHeld)
		assert.NoError(t, lock.Release(t.Context()))
	})
}

func TestANodeThatRefusedTheAttemptIsRepairedWhenItAcceptsWrites(t *testing.T) {
	for _, reply := range []string{oomReply, readOnlyReply, "MISCONF Errors writing to the AOF file"} {
		for _, refusing := range []time.Duration{10 * ms, 5 * time.Second} {
			t.Run(fmt.Sprintf("%.8s for %v", reply, refusing), func(t *testing.T) {
				withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
					client := n.client(t, nil)
					n.rejectUntil(time.Now().Add(refusing), 0, reply, packet.isSet)
					lock := mustAcquire(t, client, jobTTL) // without keep-alive

					time.Sleep(refusing + min(firstRepair+refusing+nodeTimeout, time.Second))
					restartEmpty(100*ms, n.servers[1])
					time.Sleep(time.Second)
					assert.NoError(t, lock.Release(t.Context()))
				})
			})
		}
	}
}

// The restart guard discards the node's vote for the test key, but the node can be repaired.
func TestANodeThatIsRestartedToFreeMemoryIsRepairedBeforeItVotes(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		var isFull atomic.Bool
		isFull.Store(true)
		client := c.interceptedClient(guarded(), func(i int, conn node.Node, r *node.Request) {
			if i != 0 || !r.Op.Sets() || !isFull.Load() {
				conn.Send(r)
			} else if r.Begin() {
				r.Answer(node.Answer{Vote: node.VoteError, Err: errors.New(oomReply)})
			}
		})
		lock := mustAcquire(t, client, guard)
		time.Sleep(time.Second)

		isFull.Store(false)
		c.nodes[0].Restart()
		time.Sleep(time.Second)
		assert.Equal(t, 3, c.holding(lock))
	})
}

// A new master refuses writes until it has a replica, but a read already shows that the key is gone.
func TestAHolderLearnsOfALossFromNodesThatRefuseWrites(t *testing.T) {
	for _, count := range []int{1, 3} {
		withNetwork(t, count, 2*ms, func(t *testing.T, n *network) {
			client := n.client(t, nil)
			lock := mustAcquire(t, client, jobTTL)

			n.setFault(func(p packet) fate {
				if p.isSet() {
					return fate{reply: "NOREPLICAS Not enough good replicas to write."}
				}
				return fate{}
			})
			require.ErrorIs(t, client.Ping(t.Context()), redlock.ErrNoQuorum)
			for _, server := range n.servers {
				server.Forget()
			}
			n.closeConnections()

			time.Sleep(200 * ms)
			requireLost(t, lock)
		})
	}
}

func TestAWrongPasswordCausesFewLogins(t *testing.T) {
	for name, use := range map[string]func(t *testing.T, client *redlock.Client){
		"a holder": func(t *testing.T, client *redlock.Client) {
			t.Helper()
			keepMany(t, client, 1, 0)
		},
		"a holder of many locks": func(t *testing.T, client *redlock.Client) {
			t.Helper()
			keepMany(t, client, 10, jobTTL/3/10)
		},
		"a waiter": func(t *testing.T, client *redlock.Client) {
			t.Helper()
			startStandby(t, client)
		},
	} {
		for refusing := range sampling.Size(3, 2) { // the second is the waiter's queue node
			t.Run(fmt.Sprintf("%s, node %d", name, refusing), func(t *testing.T) {
				withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
					rival := n.client(t, nil)
					mustAcquire(t, rival, time.Hour)
					require.NoError(t, rival.Close())
					use(t, connectTo(t, n.optionsWithPassword()))

					var logins atomic.Int64
					n.setFault(func(p packet) fate {
						if p.server != refusing || !p.isLogin() {
							return fate{}
						}
						if p.contains("hello") { // go-redis repeats a refused HELLO as AUTH
							logins.Add(1)
						}
						return fate{reply: wrongPassReply}
					})
					restartEmpty(100*ms, n.servers[refusing])

					time.Sleep(2 * time.Minute)
					t.Logf("%d logins", logins.Load())
					assert.Positive(t, logins.Load())
					assert.LessOrEqual(t, logins.Load(), int64(50))
				})
			})
		}
	}
}

func TestAReadOnlyNodeCostsTheOtherNodesFewCommands(t *testing.T) {
	sampling.SkipIfReduced(t)
	const locks = 50
	for name, test := range map[string]struct {
		forgets bool
		refuses func(packet) bool
	}{
		"without the keys": {forgets: true, refuses: packet.isSet},
		"with the keys":    {refuses: func(p packet) bool { return p.isSet() || p.isLockCommand() && p.contains("\r\n30000\r\n") }},
	} {
		t.Run(name, func(t *testing.T) {
			withNetwork(t, 3, 2*ms, func(t *testing.T, n *network) {
				keepMany(t, n.client(t, nil), locks, jobTTL/3/locks)

				var commands atomic.Int64
				var isReadOnly atomic.Bool
				n.setFault(func(p packet) fate {
					if p.server == 1 && p.isCommand() {
						commands.Add(1)
					}
					if p.server == 0 && isReadOnly.Load() && test.refuses(p) {
						return fate{reply: readOnlyReply}
					}
					return fate{}
				})
				time.Sleep(time.Minute)
				usual := commands.Swap(0)

				isReadOnly.Store(true)
				if test.forgets {
					restartEmpty(0, n.servers[0])
				}
				time.Sleep(time.Minute)
				t.Logf("%d commands, usually %d", commands.Load(), usual)
				assert.LessOrEqual(t, commands.Load(), usual+100)
			})
		})
	}
}

func TestConnectionsThatKeepEndingCauseFewDials(t *testing.T) {
	sampling.SkipIfQuick(t)
	count := sampling.Size(20, 4)
	for _, spacing := range []time.Duration{0, jobTTL / 3 / time.Duration(count)} {
		withNetwork(t, 3, ms, func(t *testing.T, n *network) {
			var dials atomic.Int64
			var isBrief atomic.Bool
			nodes := n.optionsWith(func(ctx context.Context, server int, dial dialFunc) (net.Conn, error) {
				conn, err := dial(ctx)
				if err == nil && server == 0 && isBrief.Load() {
					dials.Add(1)
					time.AfterFunc(10*ms, func() { _ = conn.Close() })
				}
				return conn, err
			})
			locks := keepMany(t, connectTo(t, nodes), count, spacing)

			isBrief.Store(true)
			restartEmpty(0, n.servers[0])
			time.Sleep(2 * time.Minute)
			isBrief.Store(false)

			t.Logf("%d dials", dials.Load())
			assert.LessOrEqual(t, dials.Load(), int64(600))
			for _, lock := range locks {
				require.NoError(t, lock.Err())
			}
		})
	}
}
