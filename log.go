package redlock

import (
	"context"
	"errors"
	"log/slog"
	"strings"

	"github.com/quorumlock/redlock/internal/quote"
)

// LogTrace returns a Trace that logs events to logger, or to slog.Default if logger is nil. The
// logger's handler must not block. The levels are:
//
//   - error: an acquisition without a quorum, or a lost lock
//   - warn: a failed extension or release, a failing or restarted node, a node that lost a key, a
//     restored record of a job, an abandoned cleanup, a lock delayed by the loss guard, or a lock
//     lost to Close or a keep-alive limit
//   - info: a lock acquired, released or held by another owner, or a recovered node
//   - debug: everything else, including repeated releases and interrupted extensions
func LogTrace(logger *slog.Logger) *Trace {
	if logger == nil {
		logger = slog.Default()
	}
	l := traceLogger{logger}
	return &Trace{
		AcquireStart: l.acquireStart,
		Attempt:      l.attempt,
		Fenced:       l.fenced,
		Wait:         l.wait,
		Delayed:      l.delayed,
		AcquireDone:  l.acquireDone,
		Extended:     l.extended,
		Ended:        l.ended,
		Released:     l.released,
		Answered:     l.answered,
		NodeChanged:  l.nodeChanged,
		Repaired:     l.repaired,
		Orphan:       l.orphan,
	}
}

// A traceLogger implements the hooks of LogTrace.
type traceLogger struct{ log *slog.Logger }

func (l traceLogger) acquireStart(ctx context.Context, i AcquireStartInfo) {
	l.log.LogAttrs(ctx, slog.LevelDebug, "acquiring a lock", nameAttr(i.Name))
}

func (l traceLogger) attempt(ctx context.Context, i AttemptInfo) {
	l.log.LogAttrs(ctx, slog.LevelDebug, "attempt decided", nameAttr(i.Name), tokenAttr(i.Token),
		slog.Int("try", i.Try), slog.Duration("elapsed", i.Elapsed), errAttr(i.Err))
}

func (l traceLogger) fenced(ctx context.Context, i FencedInfo) {
	l.log.LogAttrs(ctx, slog.LevelDebug, "attempt fenced", nameAttr(i.Name), tokenAttr(i.Token),
		fenceAttr(i.Fence), slog.Int("rounds", i.Rounds))
}

func (l traceLogger) wait(ctx context.Context, i WaitInfo) {
	if i.Node != "" {
		l.log.LogAttrs(ctx, slog.LevelDebug, "waiting in a queue", nameAttr(i.Name), slog.String("node", i.Node))
		return
	}
	l.log.LogAttrs(ctx, slog.LevelDebug, "waiting", nameAttr(i.Name), slog.Duration("for", i.Duration))
}

func (l traceLogger) delayed(ctx context.Context, i DelayedInfo) {
	missing := make([]string, len(i.Missing))
	for j, r := range i.Missing {
		missing[j] = r.String()
	}
	l.log.LogAttrs(ctx, slog.LevelWarn, "lock delayed by the loss guard", nameAttr(i.Name),
		slog.Duration("for", i.Duration), slog.String("missing", strings.Join(missing, "; ")))
}

func (l traceLogger) acquireDone(ctx context.Context, i AcquireDoneInfo) {
	if i.Err == nil {
		l.log.LogAttrs(ctx, slog.LevelInfo, "lock acquired", nameAttr(i.Name), tokenAttr(i.Token),
			fenceAttr(i.Fence), slog.Duration("elapsed", i.Elapsed))
		return
	}
	level := slog.LevelInfo
	outcome := Outcome(i.Err)
	if outcome == "no_quorum" || outcome == "late" {
		level = slog.LevelError
	}
	l.log.LogAttrs(ctx, level, "lock not acquired", nameAttr(i.Name), slog.String("outcome", outcome),
		slog.Duration("elapsed", i.Elapsed), errAttr(i.Err))
}

func (l traceLogger) extended(ctx context.Context, i ExtendedInfo) {
	level, text := slog.LevelDebug, "lock extended"
	switch outcome := Outcome(i.Err); {
	case outcome == "released", outcome == "closed", errors.Is(i.Err, context.Canceled):
		text = "extension interrupted"
	case i.Err != nil:
		level, text = slog.LevelWarn, "lock not extended"
	}
	l.log.LogAttrs(ctx, level, text, nameAttr(i.Name), tokenAttr(i.Token),
		slog.Duration("elapsed", i.Elapsed), slog.Duration("remaining", i.Remaining), errAttr(i.Err))
}

func (l traceLogger) ended(ctx context.Context, i EndedInfo) {
	level, text, err := slog.LevelError, "lock lost", i.Err
	switch Outcome(i.Err) {
	case "released":
		level, text, err = slog.LevelInfo, "lock released", nil
	case "closed", "limit":
		level = slog.LevelWarn
	}
	l.log.LogAttrs(ctx, level, text, nameAttr(i.Name), tokenAttr(i.Token),
		slog.Duration("held", i.Held), slog.Duration("least_remaining", i.LeastRemaining), errAttr(err))
}

func (l traceLogger) released(ctx context.Context, i ReleasedInfo) {
	level, text := slog.LevelDebug, "release confirmed"
	switch {
	case errors.Is(i.Err, ErrReleased):
		text = "lock already released"
	case i.Err != nil:
		level, text = slog.LevelWarn, "release failed"
	}
	l.log.LogAttrs(ctx, level, text, nameAttr(i.Name), tokenAttr(i.Token),
		slog.Duration("elapsed", i.Elapsed), errAttr(i.Err))
}

func (l traceLogger) answered(i AnsweredInfo) {
	l.log.LogAttrs(context.Background(), slog.LevelDebug, "node answered", slog.String("node", i.Node),
		slog.String("op", i.Op.String()), slog.String("vote", i.Vote.String()), slog.Duration("elapsed", i.Elapsed), errAttr(i.Err))
}

func (l traceLogger) nodeChanged(h NodeHealth) {
	ctx, node := context.Background(), slog.String("node", h.Node)
	switch h.State {
	case NodeUp:
		l.log.LogAttrs(ctx, slog.LevelInfo, "node up again", node)
	case NodeRestarted:
		l.log.LogAttrs(ctx, slog.LevelWarn, "node restarted", node, slog.Time("votes_at", h.VotesAt))
	default:
		l.log.LogAttrs(ctx, slog.LevelWarn, "node in trouble", node, slog.String("state", h.State.String()), errAttr(h.Err))
	}
}

func (l traceLogger) repaired(ctx context.Context, i RepairedInfo) {
	level, text := slog.LevelDebug, "key set on a further node"
	switch {
	case i.isRecord:
		level, text = slog.LevelWarn, "record restored"
	case i.Forgot:
		level, text = slog.LevelWarn, "node had forgotten a key"
	}
	l.log.LogAttrs(ctx, level, text, slog.String("node", i.Node), nameAttr(i.Name), tokenAttr(i.Token))
}

func (l traceLogger) orphan(i OrphanInfo) {
	level := slog.LevelDebug
	if i.State == OrphanDropped {
		level = slog.LevelWarn
	}
	l.log.LogAttrs(context.Background(), level, "orphan "+i.State.String(), slog.String("node", i.Node),
		slog.String("key", logName(i.Key)), tokenAttr(i.Token))
}

func nameAttr(name string) slog.Attr { return slog.String("lock", logName(name)) }

// logName shortens a name and makes it valid UTF-8, which exporters such as OTLP require.
func logName(name string) string { return strings.ToValidUTF8(quote.Shorten(name), "\uFFFD") }

func tokenAttr(token string) slog.Attr { return slog.String("token", shortToken(token)) }

// shortToken returns enough of a token to tell locks apart. A full token can release the lock.
func shortToken(token string) string { return token[:min(len(token), 8)] }

// fenceAttr returns an empty attribute, which handlers leave out, if there is no fence.
func fenceAttr(fence int64) slog.Attr {
	if fence == 0 {
		return slog.Attr{}
	}
	return slog.Int64("fence", fence)
}

// errAttr returns an empty attribute if there is no error.
func errAttr(err error) slog.Attr {
	if err == nil {
		return slog.Attr{}
	}
	return slog.Any("err", oneLine{err})
}

// oneLine logs only an error's message, whereas text handlers would print its details with %+v.
// The message is formatted only if the record is logged.
type oneLine struct{ error }

func (e oneLine) LogValue() slog.Value { return slog.StringValue(e.Error()) }
