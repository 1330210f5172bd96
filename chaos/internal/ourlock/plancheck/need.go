package plancheck

import (
	"slices"

	"github.com/quorumlock/redlock/chaos/history"
)

// A need is a condition without which a check cannot examine a run.
type need struct {
	met    bool
	reason string // why the check is skipped if the condition is not met
}

// Reasons that several checks share. Reports group the skipped checks by reason.
const (
	lossy      = "the network loses, repeats or delays messages"
	unfinished = "the run ended early"
	unused     = "the workload did not use the feature"
	unlimited  = "the plan sets no limit"

	earlierRelease = "the history is from a release without this rule"
)

// lacks reports whether any of the needs is unmet, and stores the first reason for the Outcome of
// the running check. A check that does not apply to a run must call lacks before it returns early,
// so that it is reported as skipped.
func (x *Checker) lacks(needs ...need) bool {
	i := slices.IndexFunc(needs, func(n need) bool { return !n.met })
	if i >= 0 && x.skipped == "" {
		x.skipped = needs[i].reason
	}
	return i >= 0
}

func (x *Checker) exact() need    { return need{x.Exact, "needs simulated time"} }
func (x *Checker) watched() need  { return need{x.Watched, "the backend does not record keys"} }
func (x *Checker) quick() need    { return need{x.Quick, "the network is too slow or unreliable"} }
func (x *Checker) reliable() need { return need{x.Reliable, lossy} }

// requestsRecorded is met if the history has the Prolongs and Missing events of every extension.
func (x *Checker) requestsRecorded() need {
	return need{x.Watched && x.Backend != "wire", "the backend does not record requests"}
}

func (x *Checker) guardedRestart() need {
	return need{len(x.starts) > 0, "no node restarted under the restart guard"}
}

// has returns a need that is met if the history contains an event of the given kind.
func (x *Checker) has(kind history.Kind, reason string) need {
	for i := range x.Events {
		if x.Events[i].Kind == kind {
			return need{met: true}
		}
	}
	return need{reason: reason}
}
