package work

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/node"
)

// classOf returns an error's class, and the owner that it names as the holder.
func classOf(err error) (class, holder string) {
	switch {
	case err == nil:
		return history.OK, ""
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		class = history.Context
	case errors.Is(err, redlock.ErrLost): // test first: ErrLost may also wrap one of the errors below
		class = history.IsLost
	case errors.Is(err, redlock.ErrHeld):
		class = history.IsHeld
	case errors.Is(err, redlock.ErrSplit):
		class = history.IsSplit
	case errors.Is(err, redlock.ErrNoQuorum):
		class = history.NoQuorum
	case errors.Is(err, redlock.ErrReleased):
		class = history.WasDone
	case errors.Is(err, redlock.ErrClosed):
		class = history.Closed
	default:
		class = history.Invalid
	}
	var q *redlock.QuorumError
	if !errors.As(err, &q) {
		return class, ""
	}
	if class == history.IsHeld || class == history.NoQuorum && q.Unconfirmed {
		holder = q.Holder()
	}
	if class == history.NoQuorum && q.WaitLimit > 0 {
		class = history.Context // treat the wait limit like a context deadline
	}
	return class, holder
}

// nameOf returns the client name in a holder string, without the plan's owner suffix and the suffix
// of a minimum-hold marker. A holder that lacks the owner suffix is not a client of this run, and
// is returned quoted.
func nameOf(holder, suffix string) string {
	if holder == "" {
		return ""
	}
	name, ok := strings.CutSuffix(strings.TrimSuffix(holder, node.MarkSuffix), suffix)
	if !ok {
		return strconv.Quote(holder)
	}
	return name
}
