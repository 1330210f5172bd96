//go:build unix

package supervise

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// forwardDelay is how long the guard waits for a forwarded signal before it leaves processes behind. If
// all processes of a service get SIGTERM, a script can exit before the program has forwarded the signal.
const forwardDelay = 50 * time.Millisecond

// autoState is the guard's state for the policy Auto. It describes the processes that remain after the
// command's main process has exited.
type autoState struct {
	terminated bool          // all of them have got SIGTERM
	since      time.Duration // the time of that SIGTERM, or else of the main process's exit
	reported   bool          // lingering processes have been reported since then
}

// handleLeftovers applies the policy for leftover processes, and reports whether the guard can exit
// even though some of them may remain.
func (r *run) handleLeftovers(now time.Duration) bool {
	switch {
	case r.Leftovers == Await:
		return false
	case r.Leftovers == Kill:
		r.stop(ByItself)
		return false
	case slices.ContainsFunc(r.processes(), isOrphanedGuard):
		// A nested redlock has died. Its job is a part of this command, and its guard exits as soon as
		// it has stopped that job.
		return false
	case r.Leftovers == Auto && tracksDescendants:
		return r.handleAuto(now)
	default:
		return !r.terminating || len(r.members()) == 0
	}
}

// handleAuto is handleLeftovers for the policy Auto. It never sends SIGKILL, which would cut a cleanup
// short.
func (r *run) handleAuto(now time.Duration) bool {
	waited := now - r.auto.since
	if !r.terminating && !wasKilled(r.result.Status) {
		return waited >= forwardDelay
	}

	// The command did not finish, so the remaining processes may be doing its work, as under "su -c".
	switch targets := r.signalTargets(); {
	case r.auto.terminated:
		r.reportLingering(waited, targets)
	case r.terminating && len(targets) > 0:
		// The group has got the forwarded signal, and may be stopping its children in order.
		r.reportLingering(waited, targets)
	case !r.terminating && waited < r.Grace:
		// A log filter may be writing a crash's last lines, or a child may be cleaning up after Ctrl-C.
	default:
		r.terminateAll()
		r.auto = autoState{terminated: true, since: now}
	}
	return false
}

// reportLingering tells the program once which processes have outlasted a signal by the grace period.
func (r *run) reportLingering(waited time.Duration, signalled []Process) {
	if waited < r.Grace || r.auto.reported || len(signalled) == 0 {
		return
	}
	r.auto.reported = true

	// The write can block while the program is paused, and the deadline must still be enforced.
	go func() { _ = r.reports.Encode(report{Lingering: signalled}) }()
}

// wasKilled reports whether a signal ended a process or its child. A shell exits with 128 + n if
// signal n has killed its child. Higher statuses, such as the 255 of ssh, are ordinary failures.
func wasKilled(s syscall.WaitStatus) bool {
	return s.Signaled() || s.ExitStatus() >= 129 && s.ExitStatus() <= 159
}

// isOrphanedGuard reports whether p is a guard that this process has adopted.
func isOrphanedGuard(p Process) bool {
	return p.parent == os.Getpid() && strings.HasPrefix(p.Command, guardName+" ")
}
