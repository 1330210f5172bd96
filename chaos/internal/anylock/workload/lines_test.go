//go:build unix

package workload

import (
	"bufio"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// answering returns a shell driver that logs each request. It runs the first of the given cases that matches
// the request, and otherwise replies "ok".
func answering(cases string) string {
	return `echo @@ ok; while read -r request; do echo "$request"; case $request in ` + cases + ` *) echo @@ ok;; esac; done; echo EOF`
}

// lineRun returns a run with one client and a TTL of an hour. The context ends if the run fails.
func lineRun(t *testing.T, command string) (context.Context, *run) {
	start := time.Now()
	ctx, fail := context.WithCancelCause(t.Context())
	r := &run{ttl: time.Hour, fail: fail, clients: make([]atomic.Pointer[client], 1)}
	r.Setup = cluster.Setup{Plan: &plan.Plan{}, Log: history.NewRecorder(func() time.Duration { return time.Since(start) })}
	r.Recovery = time.Hour
	r.Passwords = []string{"secret"}
	r.Connect = func(ctx context.Context, _ int) (driver.Locker, error) {
		return Lines(command)(ctx, []driver.Node{{Addr: "node:1", Password: "secret"}})
	}
	return ctx, r
}

func lineClient(t *testing.T, command string) (context.Context, *client) {
	t.Helper()
	ctx, r := lineRun(t, command)
	require.NoError(t, r.connect(ctx, 1))
	c := r.clients[0].Load()
	t.Cleanup(c.close)
	return ctx, c
}

func TestADriverGetsEachRequestAsALine(t *testing.T) {
	ctx, c := lineClient(t, `echo $REDLOCK_NODES; `+answering(`remaining) printf '@@ ok 1500.5\r\n';; release) echo @@ error no quorum;;`))
	lock, err := c.locker.TryAcquire(ctx, "a", 2*time.Second)
	require.NoError(t, err)
	require.NoError(t, lock.(driver.Extender).Extend(ctx, 3*time.Second))
	assert.Equal(t, 1500500*time.Microsecond, lock.Remaining())
	require.EqualError(t, lock.Release(ctx), "no quorum")

	assert.Equal(t, "redis://:secret@node:1/0\nacquire a 2000\nextend a 3000\nremaining\nrelease\n", c.output.String())
	assert.NoError(t, context.Cause(ctx))
}

func TestAReplyMayFollowAnyOtherOutput(t *testing.T) {
	ctx, c := lineClient(t, answering(`acquire*) echo ok; printf %0100000d 0; echo @@ held;;`))
	_, err := c.locker.TryAcquire(ctx, "a", time.Second)
	require.ErrorIs(t, err, driver.ErrHeld)
	assert.Contains(t, c.output.String(), "ok\n"+strings.Repeat("0", 100_000))
}

func TestAReplyMayArriveInPieces(t *testing.T) {
	pieces := bufio.NewScanner(iotest.OneByteReader(strings.NewReader("a@b@@@ ok\n@")))
	pieces.Split(splitReplies)
	var got []string
	for pieces.Scan() {
		got = append(got, pieces.Text())
	}
	assert.Equal(t, []string{"a", "@b", "@", "@@ ok\n", "@"}, got)
}

func TestALateGrantIsReleasedAndIsOneFailedAttempt(t *testing.T) {
	_, c := lineClient(t, answering(""))
	assert.Nil(t, c.acquire(false, 0))
	assert.Equal(t, "acquire job-1 3600000\nrelease\n", c.output.String())

	calls := (&history.History{Events: c.Log.Events()}).Intervals().Calls
	require.Len(t, calls, 1)
	assert.Equal(t, history.Refused, calls[0].Outcome)
}

func TestAClaimCountsFromItsRequest(t *testing.T) {
	_, c := lineClient(t, answering(`remaining) sleep 0.1; echo @@ ok 60000;;`))
	require.NotNil(t, c.acquire(false, time.Hour))

	claim := c.Log.Events()[1]
	assert.Equal(t, history.Holds, claim.Kind)
	assert.LessOrEqual(t, claim.Until-claim.At, time.Minute-100*time.Millisecond)
}

func TestWithoutRemainingAHoldLastsHalfOfTheTTL(t *testing.T) {
	ctx, c := lineClient(t, answering(`remaining) echo @@ unsupported;; "extend a 1") echo @@ error;;`))
	lock, err := c.locker.TryAcquire(ctx, "a", 20*time.Hour)
	require.NoError(t, err)
	assert.Equal(t, 10*time.Hour, lock.Remaining().Round(time.Hour))

	require.NoError(t, lock.(driver.Extender).Extend(ctx, 40*time.Hour))
	assert.Equal(t, 20*time.Hour, lock.Remaining().Round(time.Hour))

	require.Error(t, lock.(driver.Extender).Extend(ctx, time.Millisecond))
	assert.Negative(t, lock.Remaining())
}

func TestWithoutRemainingASlowGrantCountsUntilItsTTLHasPassed(t *testing.T) {
	_, c := lineClient(t, answering(`remaining) echo @@ unsupported;;`))
	spent := &lineLock{locker: c.locker.(*lineLocker), assumedUntil: time.Now()}
	assert.NotNil(t, c.granted(spent, 1, -40*time.Minute))
	assert.Nil(t, c.granted(spent, 2, -70*time.Minute))
}

func TestAnUnsupportedExtensionKeepsTheLockAndIsNotRecorded(t *testing.T) {
	_, c := lineClient(t, answering(`remaining|extend*) echo @@ unsupported;;`))
	h := c.acquire(false, time.Hour)
	require.NoError(t, h.extend())
	assert.True(t, h.check())
	assert.False(t, slices.ContainsFunc(c.Log.Events(), func(e history.Event) bool { return e.Kind == history.Extended }))
}

func TestABrokenDriverEndsTheRunWithTheCauseAndItsLastOutput(t *testing.T) {
	for cases, want := range map[string]string{
		`acquire*) echo $REDLOCK_NODES >&2; exit 3;;`: `(?s)it exited \(exit status 3\).*redis://:\*\*\*@node`,
		`acquire*) sleep 3600 & exit;;`:               `it exited`,
		`acquire*) echo @@ yes;;`:                     `"acquire job-1 3600000": it replied "yes", want "ok" or "held" or "error TEXT"`,
		`acquire*) echo @@ unsupported;;`:             `it replied "unsupported"`,
		`acquire*) printf '@@ error %0100000d\n' 0;;`: `a reply of more than 64 KiB`,
		`remaining) echo @@ ok;;`:                     `it replied "ok", want "ok MILLISECONDS" or "unsupported"`,
		`remaining) echo @@ ok NaN;;`:                 `it replied "ok NaN"`,
	} {
		ctx, c := lineClient(t, answering(cases))
		assert.Nil(t, c.acquire(false, time.Hour), cases)
		require.ErrorContains(t, context.Cause(ctx), "\n  acquire job-1", cases)
		assert.Regexp(t, want, context.Cause(ctx).Error())
	}
}

func TestAReplyWithoutARequestEndsTheRun(t *testing.T) {
	ctx, c := lineClient(t, "echo @@ ok; "+answering(""))
	<-c.locker.(*lineLocker).process.broken.Done()
	assert.Nil(t, c.acquire(false, time.Hour))
	assert.ErrorContains(t, context.Cause(ctx), "a reply without a request")
}

func TestAMissingReplyAsksForAFlush(t *testing.T) {
	ctx, c := lineClient(t, answering(`acquire*) printf '@@ ok';;`))
	c.ttl = time.Millisecond - replyTimeout // leaves the process 1 ms
	assert.Nil(t, c.acquire(false, time.Hour))
	assert.ErrorContains(t, context.Cause(ctx), "must flush each reply")
}

func TestACrashKillsTheDriverAndARestartIsRetried(t *testing.T) {
	t.Chdir(t.TempDir())
	const refusesSecondStart = `echo >>starts; [ $(wc -l <starts) -eq 2 ] && { echo refused; exit 1; }; `
	ctx, c := lineClient(t, refusesSecondStart+`trap "echo cleanup" EXIT TERM; echo started; `+answering(""))
	c.crash()
	c.close()

	c.ttl = time.Millisecond
	require.NoError(t, c.restart(ctx, 1))
	c.clients[0].Load().close()
	assert.Equal(t, "started\nrefused\nstarted\n", c.output.String())
	assert.NoError(t, context.Cause(ctx))
}

func TestARestartGivesUpAfterTheFaults(t *testing.T) {
	ctx, r := lineRun(t, "echo no module; exit 1")
	r.Recovery = 0
	assert.ErrorContains(t, r.restart(ctx, 1), "it exited (exit status 1)\nIts output ends with:\n  no module")
}
