// Package exit has the exit statuses of the command. Where sysexits.h has a number for the
// case it is that one.
package exit

import (
	"errors"
	"fmt"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/node"
)

// A Code is an exit status. All others are those of a job that ran.
type Code int

// The exit statuses.
const (
	OK              Code = 0
	Unhealthy       Code = 1   // status: a job is failing, or there is none
	Usage           Code = 64  // flags or arguments that cannot be used; nothing was done
	RecordedFailure Code = 65  // once: the job was skipped, because it is recorded as failed
	AlreadyDone     Code = 65  // skip: the job has succeeded in that period
	NoQuorum        Code = 69  // too many nodes failed or were late
	Internal        Code = 70  // a fault of the command itself
	CannotFork      Code = 71  // the system started no process
	NotRecorded     Code = 73  // once: the job succeeded, and too few nodes have the record of that; status: -metrics-file cannot be written
	Held            Code = 75  // another has the lock
	Lost            Code = 76  // the lock was lost before the job had ended
	NoRights        Code = 77  // so many nodes refuse the user that no quorum is left
	Finding         Code = 78  // doctor: a check has failed
	TimedOut        Code = 124 // the job ran for longer than -timeout
	NoExec          Code = 126 // the job cannot be executed
	NotFound        Code = 127 // there is no such job
)

// An Error is an error that says with which status the command ends.
type Error struct {
	Code Code
	Err  error
}

// Errorf returns an Error with the text of fmt.Errorf.
func Errorf(c Code, format string, a ...any) error { return &Error{c, fmt.Errorf(format, a...)} }

func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the error without its status.
func (e *Error) Unwrap() error { return e.Err }

// CodeOf returns the status for the result of a command: that of an Error, or else what the
// class of the lock's error stands for.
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

// codeOfOutage tells servers that refuse the user from those that are away.
func codeOfOutage(err error) Code {
	var failed *redlock.QuorumError
	if !errors.As(err, &failed) {
		return NoQuorum
	}
	refused := 0
	for _, n := range failed.Nodes {
		if errors.Is(n.Err, node.ErrConfig) || redisnode.IsRefusedLogin(n.Err) || redisnode.IsDenied(n.Err) {
			refused++
		}
	}
	if refused > 0 && refused > len(failed.Nodes)-failed.Need { // no node is named if the wait was too short for an attempt
		return NoRights
	}
	return NoQuorum
}
