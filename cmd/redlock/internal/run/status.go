//go:build unix

package run

import (
	"cmp"
	"errors"
	"syscall"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/job"
)

// judge returns the error that has the exit status for the end of the job, nil for success.
func (k *keeper) judge(result job.Result, err error, timedOut bool) error {
	k.outcome.Leftovers = result.Left
	status := error(nil)
	if err == nil {
		status = k.outcome.ended(result.Status)
	}
	switch {
	case result.Stopped == job.Told && timedOut:
		return exit.Errorf(exit.TimedOut, "the job was ended: it has run for longer than -timeout %v", k.timeout)
	case result.Stopped != job.ByItself, err != nil && k.lock.Err() != nil:
		return k.lostError()
	default:
		return cmp.Or(err, status)
	}
}

// startError returns the error of a job that was not started, with its exit status.
func startError(err error) error {
	var failed *job.StartError
	switch {
	case errors.Is(err, job.ErrLate):
		return &exit.Error{Code: exit.Lost, Err: err}
	case !errors.As(err, &failed):
		return err
	case errors.Is(err, syscall.ENOENT): // its interpreter
		return &exit.Error{Code: exit.NotFound, Err: err}
	case errors.Is(err, syscall.EAGAIN), errors.Is(err, syscall.ENOMEM):
		return &exit.Error{Code: exit.CannotFork, Err: err}
	default:
		return &exit.Error{Code: exit.NoExec, Err: err}
	}
}

func (k *keeper) lostError() error {
	why := k.lock.Err()
	if why == nil {
		why = redlock.ErrLost // an extension came too late for the guard
	}
	return exit.Errorf(exit.Lost, "the job was ended: %w", why)
}
