package redis_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
)

// A failureLog collects failed assertions without stopping the test.
type failureLog []string

func (l *failureLog) Errorf(format string, args ...any) {
	*l = append(*l, fmt.Sprintf(format, args...))
}

func (*failureLog) FailNow() {}

func TestReplayDistinguishesASentReleaseFromAnExecutedRelease(t *testing.T) {
	t.Parallel()
	const (
		queue   = "job" + node.QueueSuffix
		channel = wakeChannel + "1"
		entry   = channel + " 5000 waiter"
	)
	type record = []process.Command
	client := func(args ...string) process.Command { return process.Command{Client: "client", Args: args} }
	lua := func(args ...string) process.Command { return process.Command{Client: "lua", Args: args} }
	var (
		queued = record{
			client("set", "job", "holder", "nx", "px", "5000"),
			client("evalsha", "hash", "1", "job", "waiter", "5000", channel, "0"),
			lua("ZADD", queue, "1", entry),
			lua("PEXPIRE", queue, "60000"),
		}
		noScript = record{client("evalsha", "hash", "1", "job", "waiter", "5000", channel)}
		executed = append(noScript, lua("GET", "job")) // leaves the queue entry behind
		handoff  = record{client("evalsha", "hash", "1", "job", "holder"), lua("SET", "job", "waiter", "PX", "5000")}
		set      = record{client("set", "job", "waiter", "nx", "px", "5000")}
		extend   = record{client("evalsha", "hash", "1", "job", "waiter", "5000")}
		requeue  = queued[1:]
	)
	for _, c := range []struct {
		name          string
		release, next record
		allowed       bool
	}{
		{"handoff after NOSCRIPT", noScript, handoff, true},
		{"handoff after the release", executed, handoff, false},
		{"set after NOSCRIPT", noScript, set, false},
		{"extension after NOSCRIPT", noScript, extend, false},
		{"queue entry after NOSCRIPT", noScript, requeue, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var failures failureLog
			replay(&failures, "server", slices.Concat(queued, c.release, c.next), false)
			if c.allowed {
				assert.Empty(t, failures)
			} else if assert.Len(t, failures, 1) {
				assert.Contains(t, failures[0], "after its release")
			}
		})
	}
}
