package explain

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// HasRollback reports whether a client rolled back an attempt on a node whose reply was lost. The run must
// be over.
func HasRollback(run *history.Intervals, t *Transcript) bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	for _, call := range run.Calls {
		followUp := call.Span // after a grant, a later delete would be the release
		if call.Outcome == history.Refused {
			followUp.To += run.MaxTTL // the rollback may run in the background
		}

		for _, attempt := range firstToEachNode(t.sentByLocked(call.Client, call.Span)) {
			if attempt.fault == proxy.DropReply && isRolledBack(attempt, t.sentByLocked(call.Client, followUp)) {
				return true
			}
		}
	}
	return false
}

func firstToEachNode(commands []*command) map[int]*command {
	first := map[int]*command{}
	for _, c := range slices.Backward(commands) {
		first[c.node] = c
	}
	return first
}

// isRolledBack reports whether the next command to the attempt's node is not another attempt. The commands
// begin with the attempt, and may repeat it.
func isRolledBack(attempt *command, commands []*command) bool {
	for _, c := range commands {
		isRepetition := c.label() == attempt.label() && c.args == attempt.args
		if c.node == attempt.node && !isRepetition {
			return c.label() != attempt.label()
		}
	}
	return false
}
