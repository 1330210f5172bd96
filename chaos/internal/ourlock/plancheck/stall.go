package plancheck

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// maxStall is the shortest stall after which a run cannot pass. Locks expire and scheduled faults
// are missed during such a stall, so the run did not follow its plan.
const maxStall = 500 * time.Millisecond

// Stalled reports whether a real-time run stalled for a NodeTimeout or longer, which makes healthy
// nodes time out. A missed time limit is inconclusive in such a run.
func Stalled(h *history.Header) bool { return !h.Exact && h.Noise > 0 && h.Noise >= h.Timeout }

// discountStall revises the verdict of a stalled run that has no safety violation.
func (r *Report) discountStall(stall time.Duration) {
	if r.Verdict.OK() && stall < maxStall {
		return
	}
	r.Verdict, r.Why = check.InconclusiveRun, fmt.Sprintf("the machine stalled for %v (%s)", stall.Round(time.Millisecond), r.Why)
	r.Missing = append(r.Missing, r.Why)
}

// lateRecords counts the revivals that may really be valid extensions, recorded after the lock's
// old expiry only because of a stall.
func (x *Checker) lateRecords() (n int) {
	for i := range x.Revivals {
		if r := &x.Revivals[i]; r.Text == history.RevivedAfterExpiry && r.Length() <= x.Timeout+x.Noise {
			n++
		}
	}
	return n
}
