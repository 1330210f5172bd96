package batch

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// A State is the progress of a day's settlement.
type State string

// A lock holder moves a day from Deleting to Registered. An error sets the matching failed
// state, and a crash leaves the state unchanged. In both cases the next holder resumes from
// that state. After Job.Attempts holders, the day is Abandoned until [Job.Rerun].
const (
	Deleting          State = "deleting" // removing the rows of an earlier run
	Deleted           State = "deleted"
	Registering       State = "registering" // writing the new rows
	Registered        State = "registered"
	FailedDeleting    State = "failed_deleting"
	FailedRegistering State = "failed_registering"
	Abandoned         State = "abandoned"
)

// resumed maps each unfinished state to the state in which the next holder resumes.
var resumed = map[State]State{
	Deleting:          Deleting,
	FailedDeleting:    Deleting,
	Deleted:           Deleted,
	Registering:       Registering,
	FailedRegistering: Registering,
}

var (
	// ErrAbandoned means that the day has failed too often. The column batch_run.error has the
	// most recent failure.
	ErrAbandoned = errors.New("batch: the day was abandoned")

	// ErrMoved means that the day's state has changed since the caller read it.
	ErrMoved = errors.New("batch: the day was changed concurrently")
)

// A Run is a day's row in batch_run.
type Run struct {
	State   State
	Version int64 // incremented by every update
	Attempt int64 // number of lock holders that have worked on the day
}

func (r Run) String() string {
	return fmt.Sprintf("%s (version %d, attempt %d)", r.State, r.Version, r.Attempt)
}

// Find returns the day's progress, or pgx.ErrNoRows if the day was never started.
func Find(ctx context.Context, db DB, day string) (r Run, err error) {
	err = pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		r, err = find(ctx, tx, day)
		return err
	})
	return r, err
}

func find(ctx context.Context, tx pgx.Tx, day string) (r Run, err error) {
	err = tx.QueryRow(ctx, findRun, day).Scan(&r.State, &r.Version, &r.Attempt)
	return r, err
}

// load returns the day's run, and creates it if necessary.
func (h *holder) load(ctx context.Context) (r Run, err error) {
	err = h.claimed(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, createRun, h.day); err != nil {
			return err
		}
		r, err = find(ctx, tx, h.day)
		return err
	})
	return r, err
}

// move changes the state of a run and returns the updated run. Updates that must happen
// exactly once belong in this transaction, because a retry finds the state already changed and
// does nothing.
func (h *holder) move(ctx context.Context, from Run, to State, attempt int64, why error) (Run, error) {
	next := Run{State: to, Version: from.Version + 1, Attempt: attempt}
	err := h.claimed(ctx, func(tx pgx.Tx) error {
		moved, err := tx.Exec(ctx, moveRun, h.day, from.State, from.Version, to, attempt, text(why))
		if err != nil {
			return err
		}
		if moved.RowsAffected() == 0 {
			return h.requireRun(ctx, tx, next)
		}
		return h.account(ctx, tx, from.State, to)
	})
	if err != nil {
		return Run{}, err
	}
	h.Log.InfoContext(ctx, string(to), "day", h.day, "version", next.Version, "attempt", attempt)
	return next, nil
}

// requireRun returns nil if the stored run equals the wanted run. In that case this holder's
// earlier transaction committed and only the reply was lost. No other holder can have made the
// change, because the run was read under the same fencing token.
func (h *holder) requireRun(ctx context.Context, tx pgx.Tx, want Run) error {
	r, err := find(ctx, tx, h.day)
	if err == nil && r != want {
		err = fmt.Errorf("%w: %s is %v, want %v", ErrMoved, h.day, r, want)
	}
	return err
}

// account keeps the amount in the table "owed" equal to the total of the registered days.
func (h *holder) account(ctx context.Context, tx pgx.Tx, from, to State) error {
	sign := 0
	switch {
	case to == Registered:
		sign = 1
	case from == Registered:
		sign = -1
	default:
		return nil
	}
	_, err := tx.Exec(ctx, addToOwed, h.day, sign)
	return err
}

// text returns the value for the column batch_run.error.
func text(err error) *string {
	if err == nil {
		return nil
	}
	s := err.Error()
	return &s
}
