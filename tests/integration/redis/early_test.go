package redis_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/node"
)

// announce sets or renews key for client 0 with a swap that announces a hold. fences is empty
// without fencing.
func announce(t *testing.T, n node.Node, key, fences string) {
	t.Helper()
	swap := &node.Command{Op: node.OpSwap, Key: key, Value: tokenOf(0), Old: tokenOf(0), TTL: lineTTL, Hold: time.Millisecond}
	if fences != "" {
		swap.Fences, swap.Stripe, swap.Fence = fences, 7, 1000
	}
	answer := requestFor(swap, bound).send(n).wait(t)
	require.Equal(t, node.VoteYes, answer.Vote, "%v", answer.Err)
	require.GreaterOrEqual(t, answer.Fence, swap.Fence)
}

func TestAnEarlyAttemptCausesNoDenialWithTheRunbookACL(t *testing.T) {
	t.Parallel()
	process.Need(t)
	const key = "locks:job"
	for _, counters := range []string{"", "locks:" + fences} {
		t.Run(fmt.Sprint("fencing=", counters != ""), func(t *testing.T) {
			m := startServers(t, 1, process.Config{})[0]
			login := addRunbookUser(t, m)
			holder := nodeFor(t, login)
			announce(t, holder, key, counters)

			// A waiter that has no grant yet sends a swap of its own value only in an early
			// attempt.
			var swaps atomic.Int32
			distant := *login
			addLatency(t, &distant, 2*time.Millisecond).Add(proxy.Fault{
				Kind: proxy.Duplicate, Commands: []string{"EVAL", "EVALSHA"},
				Match: func(args []string) bool {
					if isOwnSwap(args) {
						swaps.Add(1)
					}
					return false // count the command without duplicating it
				},
			})
			opts := patient()
			opts.KeyPrefix, opts.Fencing = "locks:", counters != ""
			waiter := newClient(t, []*redis.Options{&distant}, opts)
			acquired := make(chan error, 1)
			go func() {
				lock, err := waiter.Acquire(t.Context(), "job", lineTTL, redlock.WaitAtMost(2*bound))
				if err == nil {
					err = lock.Release(t.Context())
				}
				acquired <- err
			}()

			eventually(t, bound, "the waiter makes an early attempt", func() bool {
				// Announce repeatedly, because a waiter misses announcements between polls.
				announce(t, holder, key, counters)
				return swaps.Load() > 0
			})
			assert.Positive(t, calls(t, m, "publish"))
			yes(t, requestFor(&node.Command{Op: node.OpRelease, Key: key, Value: tokenOf(0), Pass: true}, bound).send(holder))
			require.NoError(t, <-acquired)
			assert.Empty(t, m.Do("ACL", "LOG"))
		})
	}
}

// isOwnSwap reports whether a script call is an OpSwap whose Old equals its Value.
func isOwnSwap(args []string) bool {
	value := slices.IndexFunc(args, func(arg string) bool { return len(arg) > 40 && arg[40] == '/' })
	return value >= 0 && value+2 < len(args) && args[value+2] == args[value]
}

func TestTheRecordOfAnAnnouncementShowsNoForbiddenCommand(t *testing.T) {
	t.Parallel()
	process.Need(t)
	masters := startServers(t, 1, process.Config{})
	record := monitor(t, masters)[0]
	holder := open(t, masters[0])
	take(t, holder)
	waiter := open(t, masters[0])
	eventually(t, bound, "an announcement ends a poll", func() bool {
		next := queue(waiter, 1)
		waits(t, masters[0], 1)
		announce(t, holder, "job", "")
		return next.wait(t).Next // on a stalled machine, the poll can end first
	})
	isFromWaits := func(c process.Command) bool { return c.Client != "lua" && c.Args[0] == "ZRANGE" }
	replay(t, masters[0].String(), slices.DeleteFunc(record.read(), isFromWaits), false)
}

func TestAnAnnouncingSwapSucceedsWhenTheACLDeniesTheNotice(t *testing.T) {
	t.Parallel()
	process.Need(t)
	for name, rules := range map[string][]string{
		"PUBLISH":     {"~job*", "-publish"},
		"the channel": {"~job*", "resetchannels"},
		"ZRANGE":      {"~job*", "-zrange"},
		"the queue":   {"~job"},
	} {
		t.Run(name, func(t *testing.T) {
			m := startServers(t, 1, process.Config{Args: waitingUser(rules...)})[0]
			holder, other := limited(t, m), open(t, m)
			take(t, holder)
			next := queue(other, 1)
			waits(t, m, 1)
			for _, counters := range []string{"", "redlocktest:fences"} {
				m.Do("ACL", "LOG", "RESET")
				announce(t, holder, "job", counters)
				require.NotEmpty(t, m.Do("ACL", "LOG"), "the script must have tried to send the notice")
			}
			waits(t, m, 1)
			yes(t, pass(other, 0))
			yes(t, next) // an announcement would have ended the wait with VoteQueued
		})
	}
}
