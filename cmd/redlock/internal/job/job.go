// Package job runs a command that must be over by a deadline. A process of its own, the
// guard, watches the deadline and is the command's parent, so that the command ends in time
// also if the program that asked for it is stopped, killed or gets no processor:
//
//	program ── guard ── command
//
// The program puts the deadline off while it may. If it does not, or is gone, the guard ends
// the command and all processes that come from it, also those that have left its process
// group and its session.
//
// That is so on Linux. Elsewhere only the command's process group is ended, and the deadline
// follows the time of day.
package job

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

// A Command is what to run, and how it ends.
type Command struct {
	Path string   // of the program
	Args []string // its name first
	Env  []string // as "KEY=value"

	// Until is the deadline on the clock of [Now]: what still runs is killed then.
	Until time.Duration

	// Grace is the time between SIGTERM and SIGKILL. It lies before the deadline.
	Grace time.Duration

	// Leftovers says what becomes of processes that outlive the command's own.
	Leftovers Leftovers

	// Group is the process group to run in, which others may be in as well; 0 means one of
	// its own.
	Group int
}

// Leftovers says what becomes of processes that are still there when the command's own has
// ended by itself.
type Leftovers string

// What can become of them. At the deadline they are killed in any case.
const (
	Leave Leftovers = "warn" // they go on, and are in the Result
	Await Leftovers = "wait" // the command is over when they are
	Kill  Leftovers = "kill" // they are ended, with the same grace
)

// A Reason says why a command was ended.
type Reason string

// The reasons.
const (
	ByItself  Reason = ""         // it was not
	Overdue   Reason = "overdue"  // nobody put the deadline off
	Requested Reason = "told"     // Guard.Stop
	Orphaned  Reason = "orphaned" // the program is gone
)

// A Result says how a command ended.
type Result struct {
	Status  syscall.WaitStatus // of the command's own process
	Stopped Reason
	Left    []Process // what still runs: left alone, or impossible to kill
}

// A Process is one that comes from a command.
type Process struct {
	Pid     int    `json:"pid"`
	Command string `json:"cmd"`

	group int
}

// ErrNoGuard is the error of a command whose guard has died. What it had started is killed.
var ErrNoGuard = errors.New("the job's guard process died")

// ErrLate is the error of a command that was not started, because the deadline did not leave
// more than the grace.
var ErrLate = errors.New("the lock was about to expire, so the job was not started")

// A StartError says why the system did not start a command.
type StartError struct {
	Path string
	Err  syscall.Errno
}

func (e *StartError) Error() string { return fmt.Sprintf("cannot start %q: %v", e.Path, e.Err) }

// Unwrap returns the system's error.
func (e *StartError) Unwrap() error { return e.Err }
