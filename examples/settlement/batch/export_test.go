package batch

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// These statements contain the guards that TestEveryGuardIsNeeded removes.
var (
	ClaimStatement    = guard.ClaimSQL()
	MoveStatement     = moveRun
	RegisterStatement = register
)

// Settle is like Run, or like Rerun if version is not 0, but takes no lock. The test supplies the
// fencing token.
func (j *Job) Settle(ctx context.Context, day string, version, token int64) error {
	h := j.holder(day, token)
	if version != 0 {
		if err := h.restart(ctx, version); err != nil {
			return err
		}
	}
	return h.settle(ctx)
}

// Claimed runs fn in a transaction that begins with a claim for the given fencing token.
func (j *Job) Claimed(ctx context.Context, day string, token int64, fn func(tx pgx.Tx) error) error {
	return j.holder(day, token).claimed(ctx, fn)
}

func (j *Job) holder(day string, token int64) *holder {
	return &holder{Job: j, day: day, name: LockName(day), token: token}
}
