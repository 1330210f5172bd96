package batch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/fence"
)

// settle runs the day's remaining steps.
func (h *holder) settle(ctx context.Context) error {
	r, err := h.resume(ctx)
	for err == nil && r.State != Registered {
		r, err = h.step(ctx, r)
	}
	return err
}

// resume loads the run and, if the day is unfinished, counts this holder as an attempt.
func (h *holder) resume(ctx context.Context) (Run, error) {
	r, err := h.load(ctx)
	to, unfinished := resumed[r.State]
	switch {
	case err != nil || r.State == Registered:
		return r, err
	case !unfinished:
		return r, fmt.Errorf("%w: %s", ErrAbandoned, h.day)
	case r.Attempt >= h.Attempts:
		_, err := h.move(ctx, r, Abandoned, r.Attempt, nil)
		return r, errors.Join(fmt.Errorf("%w: %s: %v", ErrAbandoned, h.day, r), err)
	default:
		return h.move(ctx, r, to, r.Attempt+1, nil)
	}
}

// restart resets a registered or abandoned day to its first state.
func (h *holder) restart(ctx context.Context, version int64) error {
	r, err := h.load(ctx)
	if err != nil {
		return err
	}
	if r.Version != version || r.State != Registered && r.State != Abandoned {
		return fmt.Errorf("%w: %s is %v, want version %d, registered or abandoned", ErrMoved, h.day, r, version)
	}
	_, err = h.move(ctx, r, Deleting, 0, nil)
	return err
}

// step does the work of the current state and returns the run in its next state.
func (h *holder) step(ctx context.Context, r Run) (Run, error) {
	switch r.State {
	case Deleting:
		return h.do(ctx, r, h.deleteRows, Deleted, FailedDeleting)
	case Deleted:
		return h.move(ctx, r, Registering, r.Attempt, nil)
	default:
		return h.do(ctx, r, h.registerRows, Registered, FailedRegistering)
	}
}

// do calls the work function and moves the run to the next state, or to the failed state if the
// function returns an error. It leaves the state unchanged after a cancellation, a stale token or a
// transient error.
func (h *holder) do(ctx context.Context, r Run, work func(context.Context) error, next, failed State) (Run, error) {
	err := work(ctx)
	switch {
	case err == nil:
		return h.move(ctx, r, next, r.Attempt, nil)
	case ctx.Err() != nil || errors.Is(err, fence.ErrStale) || transient(err):
		return r, err
	default:
		_, moveErr := h.move(ctx, r, failed, r.Attempt, err)
		return r, errors.Join(err, moveErr)
	}
}

// deleteRows deletes the rows of an earlier run of the day, in short transactions.
func (h *holder) deleteRows(ctx context.Context) error {
	for {
		var deleted int64
		err := h.claimed(ctx, func(tx pgx.Tx) error {
			result, err := tx.Exec(ctx, deleteSome, h.day, h.Chunk)
			deleted = result.RowsAffected()
			return err
		})
		if err != nil || deleted == 0 {
			return err
		}
		h.Log.InfoContext(ctx, "removed old rows", "rows", deleted)
	}
}

// concurrency is the number of chunks that are written concurrently.
const concurrency = 4

// registerRows writes a row for every merchant. It overwrites the rows of an earlier holder,
// which may have read different payments.
func (h *holder) registerRows(ctx context.Context) error {
	var merchants []int64
	err := h.read(ctx, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, findMerchants) // CollectRows returns the error
		var err error
		merchants, err = pgx.CollectRows(rows, pgx.RowTo[int64])
		return err
	})
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for chunk := range slices.Chunk(merchants, h.Chunk) {
		group.Go(func() error { return h.registerChunk(ctx, chunk) })
	}
	return group.Wait()
}

func (h *holder) registerChunk(ctx context.Context, merchants []int64) error {
	s, err := h.compute(ctx, merchants)
	if err != nil {
		return err
	}
	h.Log.InfoContext(ctx, "writing rows", "first_merchant", merchants[0], "last_merchant", merchants[len(merchants)-1])
	return h.write(ctx, s)
}

// settlements are new rows of settlement_daily, by column.
type settlements struct{ merchants, payments, amounts []int64 }

// compute sums each merchant's payments, less the fee. The fee is rounded per payment.
func (h *holder) compute(ctx context.Context, merchants []int64) (s settlements, err error) {
	err = h.read(ctx, func(tx pgx.Tx) error {
		s = settlements{}
		rows, _ := tx.Query(ctx, findPayments, h.day, merchants) // ForEachRow returns the error
		var merchant, fee int64
		var amount *int64 // nil: the merchant has no payment
		_, err := pgx.ForEachRow(rows, []any{&merchant, &fee, &amount}, func() error {
			last := len(s.merchants) - 1
			if last < 0 || s.merchants[last] != merchant {
				s.merchants, s.payments, s.amounts = append(s.merchants, merchant), append(s.payments, 0), append(s.amounts, 0)
				last++
			}
			if amount != nil {
				s.payments[last]++
				s.amounts[last] += *amount - (*amount*fee+5000)/10000
			}
			return nil
		})
		return err
	})
	return s, err
}

// write writes the rows atomically. It needs no claim, because the statement checks the
// fencing token of each row.
func (h *holder) write(ctx context.Context, s settlements) error {
	err := retry(ctx, func() error {
		return pgx.BeginFunc(ctx, h.DB, func(tx pgx.Tx) error {
			written, err := tx.Exec(ctx, register, h.day, h.token, s.merchants, s.payments, s.amounts)
			if err == nil && written.RowsAffected() < int64(len(s.merchants)) {
				return fence.ErrStale
			}
			return err
		})
	})
	if !errors.Is(err, fence.ErrStale) {
		return err
	}
	// Make a claim, which also fails, to get an error that includes the newer token.
	if newer := h.claimed(ctx, func(pgx.Tx) error { return nil }); newer != nil {
		return newer
	}
	return err
}

// read runs fn in a transaction that writes nothing.
func (h *holder) read(ctx context.Context, fn func(tx pgx.Tx) error) error {
	return retry(ctx, func() error { return pgx.BeginFunc(ctx, h.DB, fn) })
}
