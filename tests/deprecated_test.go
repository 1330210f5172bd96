//go:build go1.25

//nolint:staticcheck // this file tests the deprecated names
package tests

import (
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

func TestDeprecatedValuesEqualTheirReplacements(t *testing.T) {
	assert.Equal(t,
		[]node.Op{node.OpAcquire, node.OpExtend, node.OpHeal, node.OpRelease},
		[]redlock.Op{redlock.OpAcquire, redlock.OpExtend, redlock.OpHeal, redlock.OpRelease})
	assert.Equal(t,
		[]node.Vote{node.VoteYes, node.VoteAbsent, node.VoteForeign, node.VoteError, node.VoteUnknown, node.VoteNotSent},
		[]redlock.Vote{redlock.VoteYes, redlock.VoteAbsent, redlock.VoteForeign, redlock.VoteError, redlock.VoteUnknown, redlock.VoteNotSent})
	assert.Equal(t, redlock.OrphanPending, redlock.OrphanHunted)
	assert.Same(t, redlock.ErrKeepAliveLimit, redlock.ErrMaxHold)
	assert.Same(t, node.ErrTimeout, redlock.ErrNodeTimeout)
	assert.Same(t, node.ErrBusy, redlock.ErrNodeBusy)
	assert.Same(t, node.ErrUnsupported, redlock.ErrUnsupported)
}

func TestDeprecatedKeepAliveEndsWithErrMaxHold(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		lock := c.held(time.Second)
		require.NoError(t, lock.KeepAlive(redlock.KeepAlive{MaxCount: 2}))
		<-lock.Done()
		assert.ErrorIs(t, lock.Err(), redlock.ErrMaxHold)
	})
}

// basicNode returns a node that supports only the operations named in package redlock.
func basicNode(store *redlocktest.Node) redlock.Node {
	return redlock.NodeFunc("basic", func(_ context.Context, c *redlock.Command) redlock.Answer {
		if c.Op > redlock.OpRelease {
			return redlock.Answer{Vote: redlock.VoteError, Err: redlock.ErrUnsupported}
		}
		answers := make(chan redlock.Answer, 1)
		command := &redlock.Command{Op: c.Op, Key: c.Key, Value: c.Value, TTL: c.TTL}
		var request *redlock.Request = redlock.NewRequest(command, time.Second, func(a redlock.Answer) { answers <- a })
		store.Send(request)
		return <-answers
	})
}

func TestDeprecatedNodeFuncServesContendingCallers(t *testing.T) {
	withFixture(t, 1, nil, func(t *testing.T, c *fixture) {
		client, err := redlock.NewFrom([]redlock.Node{basicNode(c.nodes[0])}, nil)
		require.NoError(t, err)
		defer client.Close()
		other := c.held(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		results := make(chan error, 3)
		for range cap(results) {
			go func() {
				results <- client.Do(ctx, lockName, time.Hour, func(ctx context.Context, lock *redlock.Lock) error {
					time.Sleep(time.Second)
					return lock.Extend(ctx, time.Hour)
				})
			}()
		}
		time.Sleep(5 * time.Second)
		assert.Empty(t, results)
		require.NoError(t, other.Release(ctx))
		for range cap(results) {
			assert.NoError(t, <-results)
		}
		assert.Zero(t, keys(c.nodes))
	})
}

// forEachTraceSetup runs test with the Lost and Suspect hooks installed in each possible way. The
// expect function checks which hooks were called since its previous call.
func forEachTraceSetup(t *testing.T, test func(t *testing.T, c *fixture, acquire func() *redlock.Lock, expect func(calls ...string))) {
	for name, setup := range map[string]struct {
		traces int
		call   []redlock.CallOption
	}{
		"Options":      {traces: 1},
		"Traces":       {traces: 2},
		"call options": {traces: 1, call: []redlock.CallOption{redlock.WaitAtMost(time.Minute)}},
	} {
		t.Run(name, func(t *testing.T) {
			calls := make(chan string, 100)
			trace := &redlock.Trace{
				Lost:    func(name string, err error) { calls <- fmt.Sprint("lost ", name, " ", err) },
				Suspect: func(node string, suspect bool) { calls <- fmt.Sprint("suspect ", node, " ", suspect) },
			}
			if setup.traces == 2 {
				trace = redlock.Traces(trace, nil, redlock.Traces(&redlock.Trace{}, trace))
			}
			withFixture(t, 3, &redlock.Options{Trace: trace}, func(t *testing.T, c *fixture) {
				acquire := func() *redlock.Lock {
					lock, err := c.client.TryAcquire(t.Context(), lockName, time.Minute, setup.call...)
					require.NoError(t, err)
					return lock
				}
				test(t, c, acquire, func(want ...string) {
					t.Helper()
					synctest.Wait()
					require.Len(t, calls, len(want)*setup.traces)
					for i := range len(calls) {
						assert.Equal(t, want[i/setup.traces], <-calls)
					}
				})
			})
		})
	}
}

func TestDeprecatedLostReportsEachLossOnce(t *testing.T) {
	forEachTraceSetup(t, func(t *testing.T, c *fixture, acquire func() *redlock.Lock, expect func(...string)) {
		require.NoError(t, acquire().Release(t.Context()))
		expect()
		for _, lose := range []func(*redlock.Lock){
			func(*redlock.Lock) { time.Sleep(time.Minute) },
			func(lock *redlock.Lock) {
				c.each((*redlocktest.Node).Forget)
				require.ErrorIs(t, lock.Extend(t.Context(), time.Minute), redlock.ErrLost)
			},
			func(*redlock.Lock) { require.NoError(t, c.client.Close()) },
		} {
			lock := acquire()
			lose(lock)
			expect(fmt.Sprint("lost ", lockName, " ", lock.Err()))
			require.Error(t, lock.Release(t.Context()))
			expect()
		}
	})
}

func TestDeprecatedSuspectReportsOnlyTimeouts(t *testing.T) {
	forEachTraceSetup(t, func(t *testing.T, c *fixture, acquire func() *redlock.Lock, expect func(...string)) {
		after := func(change func(), calls ...string) {
			t.Helper()
			change()
			for range 3 {
				require.NoError(t, acquire().Release(t.Context()))
				time.Sleep(time.Second)
			}
			expect(calls...)
		}
		n := c.nodes[2]
		after(n.Hang, "suspect node-3 true")
		after(n.Resume, "suspect node-3 false")
		after(n.Down)
		after(n.Hang, "suspect node-3 true")
		after(n.Down, "suspect node-3 false")
		after(n.Up)
		after(func() { n.Answer(assert.AnError) })
	})
}

func TestDeprecatedHooksCannotBeSetForOneCall(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute, func(o *redlock.Options) {
			o.Trace = &redlock.Trace{Lost: func(string, error) {}}
		})
		assert.ErrorIs(t, err, redlock.ErrInvalid)
	})
}
