package tests

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// A repairLog records Forgot for each repair. Read it after the client has been closed.
type repairLog struct {
	mu     sync.Mutex
	forgot []bool
}

func (l *repairLog) options() *redlock.Options {
	return &redlock.Options{Trace: &redlock.Trace{Repaired: func(_ context.Context, i redlock.RepairedInfo) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.forgot = append(l.forgot, i.Forgot)
	}}}
}

// A repairCase is a lock that was acquired for 30 s on three nodes, one of which has the faults.
type repairCase struct {
	*fixture
	lock   *redlock.Lock
	faulty *redlocktest.Node
}

// extend extends the lock, and waits until the faulty node has answered and any repair has ended.
func (c repairCase) extend(ttl time.Duration) {
	c.t.Helper()
	require.NoError(c.t, c.lock.Extend(c.t.Context(), ttl))
	synctest.Wait()
}

// missExtension extends the lock on the other nodes only. The faulty node keeps its connection, so
// that no confirmation renews its key.
func (c repairCase) missExtension(ttl time.Duration) {
	c.t.Helper()
	c.faulty.Answer(assert.AnError)
	c.extend(ttl)
	c.faulty.Answer(nil)
}

// outage stops the faulty node for d, without a loss of data, while the lock is kept alive.
func (c repairCase) outage(d time.Duration) {
	c.t.Helper()
	require.NoError(c.t, c.lock.KeepAlive(redlock.KeepAliveOptions{}))
	c.faulty.Down()
	time.Sleep(d)
	c.faulty.Up()
}

func TestARepairReportsALossOnlyIfTheKeyCannotHaveExpired(t *testing.T) {
	const ttl = 30 * time.Second
	for name, tc := range map[string]struct {
		faults func(c repairCase)
		forgot []bool // of each repair
	}{
		"a short outage": {
			faults: func(c repairCase) { c.outage(ttl / 2) },
		},
		"a short outage with a loss": {
			faults: func(c repairCase) {
				c.faulty.Forget()
				c.outage(ttl / 2)
			},
			forgot: []bool{true},
		},
		"an outage that outlasts the key": {
			faults: func(c repairCase) { c.outage(3 * ttl / 2) },
			forgot: []bool{false},
		},
		"a loss just before the drift allowance": {
			faults: func(c repairCase) {
				c.missExtension(time.Hour)
				time.Sleep(ttl - driftOf(ttl) - ms)
				c.faulty.Forget()
			},
			forgot: []bool{true},
		},
		"an expiry on a fast clock": {
			faults: func(c repairCase) {
				c.missExtension(time.Hour)
				time.Sleep(ttl - driftOf(ttl))
				c.faulty.Delete(lockName)
			},
			forgot: []bool{false},
		},
		"an expiry on a fast clock after a longer extension": {
			faults: func(c repairCase) {
				c.extend(time.Hour)
				c.missExtension(2 * time.Hour)
				time.Sleep(time.Hour - driftOf(time.Hour))
				c.faulty.Delete(lockName)
			},
			forgot: []bool{false},
		},
		"a loss after a longer and a shorter extension": {
			faults: func(c repairCase) {
				c.extend(time.Hour)
				c.extend(time.Second)
				time.Sleep(2 * ttl)
				c.faulty.Forget()
			},
			forgot: []bool{true},
		},
		"a loss whose repair a rival delays beyond the TTL": {
			faults: func(c repairCase) {
				occupy("rival", 2*ttl, c.faulty)
				c.extend(time.Hour)
				time.Sleep(ttl)
				c.extend(time.Hour)
				time.Sleep(ttl)
			},
			forgot: []bool{true},
		},
		"an expiry, and then the loss of the repaired key": {
			faults: func(c repairCase) {
				c.missExtension(time.Hour)
				time.Sleep(ttl)
				c.extend(time.Hour)
				time.Sleep(2 * ttl)
				c.faulty.Forget()
			},
			forgot: []bool{false, true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var repairs repairLog
			withUntrackedFixture(t, 3, repairs.options(), func(t *testing.T, f *fixture) {
				c := repairCase{fixture: f, lock: f.held(ttl), faulty: f.nodes[2]}
				synctest.Wait()

				tc.faults(c)
				c.extend(time.Hour)
				time.Sleep(ttl)
				assert.Equal(t, 3, c.holding(c.lock))
			})
			assert.Equal(t, tc.forgot, repairs.forgot)
		})
	}
}

func TestALossIsReportedWithinTheTTLOfAnExtensionThatWasAnsweredLate(t *testing.T) {
	const slow = 2
	var repairs repairLog
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		extensions := make(chan *node.Request, 2)
		client := c.interceptedClient(repairs.options(), func(i int, conn node.Node, r *node.Request) {
			if i == slow && r.Op == node.OpExtend {
				extensions <- r
			}
			conn.Send(r)
		})
		lock := mustAcquire(t, client, time.Minute)
		synctest.Wait()

		c.nodes[slow].DropReplies(1)
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		time.Sleep(time.Second)
		(<-extensions).AnswerLate(node.Answer{Vote: node.VoteYes})

		time.Sleep(2 * time.Minute)
		c.nodes[slow].Forget()
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		synctest.Wait()
	})
	assert.Equal(t, []bool{true}, repairs.forgot)
}
