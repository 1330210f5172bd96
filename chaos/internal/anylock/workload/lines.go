package workload

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// replyTimeout is the time within which a driver's process must start or reply, if it has no reason to wait.
const replyTimeout = 30 * time.Second

// errUnsupported means that a driver's process does not implement a request.
var errUnsupported = errors.New("unsupported")

// The forms of a reply, as the manual writes them.
const (
	replyOK           = "ok"
	replyHeld         = "held"
	replyError        = "error TEXT"
	replyUnsupported  = "unsupported"
	replyMilliseconds = "ok MILLISECONDS"
)

// Lines returns a driver that runs a shell command once for each client, and talks to that process in
// the line protocol of docs/chaos.md. The driver works only in this package, and must not be wrapped.
func Lines(command string) driver.Driver {
	return func(_ context.Context, nodes []driver.Node) (driver.Locker, error) {
		return &lineLocker{command: command, env: Environment(nodes)}, nil
	}
}

// A lineLocker is the [driver.Locker] for one process, which has at most one lock.
//
// The protocol cannot cancel a request, and killing the process would skip its rollback. A call therefore
// lasts until the process replies, even if its context ends earlier. The history then shows how long the
// library took, and has no calls that only waited for their turn.
type lineLocker struct {
	command string
	env     []string

	// Set by start.
	client  *client
	process *process
}

// start starts the process, and waits until it is ready.
func (l *lineLocker) start(c *client) (err error) {
	l.client = c
	if l.process, err = startProcess(l.command, l.env, c.output); err != nil {
		return fmt.Errorf("the driver cannot start: %w", err)
	}
	if _, err := l.await(replyTimeout, replyOK); err != nil {
		return l.stop(`before it printed "@@ ok"`, err)
	}
	return nil
}

// Close kills the process.
func (l *lineLocker) Close() error {
	l.process.kill()
	return nil
}

// stop kills a broken process, and returns an error with the cause and the last output.
func (l *lineLocker) stop(when string, cause error) error {
	l.process.kill()
	return fmt.Errorf("the driver failed %s: %w%s", when, cause, lastLines(l.client.Redact(l.client.output.String())))
}

// ask sends a request. If the process does not reply in one of the given forms, ask ends the run, because
// any verdict would be about the driver instead of the lock.
func (l *lineLocker) ask(request string, forms ...string) reply {
	// A library may wait for a node until the faults end, and for a key until it expires.
	c := l.client
	limit := max(c.faultsEnd-c.Log.Now(), 0) + c.ttl + replyTimeout

	l.process.send(request)
	r, err := l.await(limit, forms...)
	if err == nil {
		return r
	}

	if c.ctx.Err() == nil { // otherwise the harness itself has killed the process
		c.fail(l.stop(fmt.Sprintf("at the request %q", request), err))
	}
	return reply{err: err}
}

func (l *lineLocker) await(limit time.Duration, forms ...string) (reply, error) {
	text, err := l.process.await(l.client.ctx, limit)
	if err != nil {
		return reply{}, err
	}

	r := parseReply(text)
	if !slices.Contains(forms, r.form) {
		return reply{}, fmt.Errorf(`it replied %q, want "%s"`, humanize.Shortened(l.client.Redact(text), 200), strings.Join(forms, `" or "`))
	}
	return r, nil
}

type reply struct {
	form      string // empty if the reply is invalid
	err       error
	remaining time.Duration
}

func parseReply(text string) reply {
	word, rest, _ := strings.Cut(text, " ")
	switch {
	case text == replyOK:
		return reply{form: replyOK}
	case text == replyHeld:
		return reply{form: replyHeld, err: driver.ErrHeld}
	case text == replyUnsupported:
		return reply{form: replyUnsupported, err: errUnsupported}
	case word == "error":
		return reply{form: replyError, err: errors.New(rest)}
	}

	ms, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
	if word != replyOK || err != nil || math.IsNaN(ms) {
		return reply{}
	}
	remaining := min(max(ms, 0)*float64(time.Millisecond), float64(maxValidity))
	return reply{form: replyMilliseconds, remaining: time.Duration(remaining)}
}

// TryAcquire makes one attempt. It releases a lock that is granted after ctx has ended.
func (l *lineLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	lock := &lineLock{locker: l, name: name, assumedUntil: time.Now().Add(ttl / 2)}
	request := fmt.Sprintf("acquire %s %d", name, ttl.Milliseconds())
	if err := l.ask(request, replyOK, replyHeld, replyError).err; err != nil {
		return nil, err
	}

	if err := ctx.Err(); err != nil {
		_ = lock.Release(ctx) // errors are expected during faults
		return nil, fmt.Errorf("the lock was granted too late: %w", err)
	}
	return lock, nil
}

// A lineLock is the lock of a [lineLocker].
type lineLock struct {
	locker *lineLocker
	name   string

	// assumedUntil ends the hold if the process reports no validity. It is half of the TTL after the latest
	// successful request was sent, which any lock must guarantee.
	assumedUntil time.Time
}

// Remaining asks the process. The caller must count the result from the start of the call, so that the
// time in the pipes can only shorten the claim.
func (l *lineLock) Remaining() time.Duration {
	r := l.locker.ask("remaining", replyMilliseconds, replyUnsupported)
	if r.form == replyUnsupported {
		l.locker.client.assumesValidity.Store(true)
		return time.Until(l.assumedUntil)
	}
	return r.remaining
}

// Extend returns errUnsupported if the process cannot extend its lock.
func (l *lineLock) Extend(_ context.Context, ttl time.Duration) error {
	sent := time.Now()
	r := l.locker.ask(fmt.Sprintf("extend %s %d", l.name, ttl.Milliseconds()), replyOK, replyError, replyUnsupported)
	switch r.form {
	case replyOK:
		l.assumedUntil = sent.Add(ttl / 2)
	case replyError: // a library may release a lock that it could not extend
		l.assumedUntil = sent
	}
	return r.err
}

// Release releases the lock.
func (l *lineLock) Release(context.Context) error {
	return l.locker.ask("release", replyOK, replyError).err
}
