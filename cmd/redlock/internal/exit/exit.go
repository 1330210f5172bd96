// Package exit defines the command's exit statuses, which follow sysexits.h where possible.
package exit

import (
	"errors"
	"fmt"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// A Code is an exit status. Values not listed below are passed through from the job.
type Code int

// The exit statuses.
const (
	OK              Code = 0
	Unhealthy       Code = 1   // redlock status: a job is failing, or no job was found
	Usage           Code = 64  // invalid flags or arguments; nothing was done
	RecordedFailure Code = 65  // redlock once: the job was skipped, because it is recorded as failed
	AlreadyDone     Code = 65  // redlock skip: the job has already succeeded in that period
	NoQuorum        Code = 69  // too many nodes failed or timed out
	Internal        Code = 70  // an unexpected error in redlock itself
	CannotFork      Code = 71  // the system could not create a process
	NotRecorded     Code = 73  // "redlock once" could not record a success, or "redlock status" could not write -metrics-file
	Held            Code = 75  // another client holds the lock, or another program uses its key
	Lost            Code = 76  // the lock was lost before the job had ended
	NoRights        Code = 77  // authentication or ACL errors prevent a quorum
	Finding         Code = 78  // redlock doctor: a check has failed
	TimedOut        Code = 124 // the job ran for longer than -timeout
	NoExec          Code = 126 // the job cannot be executed
	NotFound        Code = 127 // the job's program does not exist
)

// An Error is an error with an exit status.
type Error struct {
	Code Code
	Err  error
}

// Errorf returns an [Error] with status c and a message formatted by fmt.Errorf.
func Errorf(c Code, format string, a ...any) error { return &Error{c, fmt.Errorf(format, a...)} }

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the error without its status.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the exit status for err: the Code of an [Error], or else the status that
// corresponds to the library's sentinel error.
func CodeOf(err error) Code {
	var own *Error
	switch {
	case err == nil:
		return OK
	case errors.As(err, &own):
		return own.Code
	case errors.Is(err, redlock.ErrInvalid):
		return Usage
	case errors.Is(err, redlock.ErrLost):
		return Lost
	case errors.Is(err, redlock.ErrHeld), errors.Is(err, redlock.ErrSplit):
		return Held
	case errors.Is(err, redlock.ErrNoQuorum):
		return codeOfOutage(err)
	default:
		return Internal
	}
}

// codeOfOutage returns Held if keys of another type alone prevent a quorum, as for another program's
// string. It returns NoRights if denied access does, and otherwise NoQuorum.
func codeOfOutage(err error) Code {
	var failed *redlock.QuorumError
	if !errors.As(err, &failed) {
		return NoQuorum
	}

	foreign, refused := 0, 0
	for _, n := range failed.Nodes {
		switch {
		case redisnode.IsWrongType(n.Err):
			foreign++
		case errors.Is(n.Err, node.ErrConfig) || redisnode.IsRefusedLogin(n.Err) || redisnode.IsDenied(n.Err):
			refused++
		}
	}

	spare := max(len(failed.Nodes)-failed.Need, 0) // Nodes is empty if the wait ended before any attempt
	switch {
	case foreign > spare:
		return Held
	case foreign+refused > spare: // restoring the access would give a quorum
		return NoRights
	default:
		return NoQuorum
	}
}
