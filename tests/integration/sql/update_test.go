package sql_test

import (
	"context"
	"database/sql"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

// A claim is [fence.Guard.Claim], or a test's replacement for it.
type claim func(ctx context.Context, tx *sql.Tx, name string, token int64) error

func noClaim(context.Context, *sql.Tx, string, int64) error { return nil }

// A holder increments a counter. It reads in one transaction and writes in another.
type holder struct {
	counter
	name  string // the lock's name
	token int64
	claim claim
}

// in runs a step in a transaction that begins with a claim.
func (h holder) in(ctx context.Context, step func(tx *sql.Tx) error) error {
	tx, err := h.d.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := h.claim(ctx, tx, h.name, h.token); err != nil {
		return err
	}
	if err := step(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func (h holder) reads(ctx context.Context) (n int, err error) {
	err = h.in(ctx, func(tx *sql.Tx) error {
		n, err = h.read(ctx, tx)
		return err
	})
	return n, err
}

func (h holder) writes(ctx context.Context, n int) error {
	return h.in(ctx, func(tx *sql.Tx) error { return h.write(ctx, tx, n, h.token) })
}

// lateWrite makes an old holder write between the new holder's read and write. It returns the
// number of accepted updates that were lost, and the error of the old holder's write.
func lateWrite(t *testing.T, d *database, claim claim) (lost int, late error) {
	t.Helper()
	row := d.counter(t)
	older, newer := holder{row, t.Name(), 33, claim}, holder{row, t.Name(), 34, claim}
	seen, err := older.reads(t.Context())
	require.NoError(t, err)
	// The old holder pauses here until its lock has expired.
	seenByNewer, err := newer.reads(t.Context())
	require.NoError(t, err)
	late = older.writes(t.Context(), seen+1)
	require.NoError(t, newer.writes(t.Context(), seenByNewer+1))
	accepted := 2
	if late != nil {
		accepted--
	}
	return accepted - row.now(t), late
}

func TestAGuardAtTheWriteAloneLosesAnUpdate(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		lost, late := lateWrite(t, d, noClaim)
		require.NoError(t, late, "its fence is the greatest that was written")
		require.Equal(t, 1, lost)
	})
}

func TestAClaimBeforeTheReadLosesNoUpdate(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		lost, late := lateWrite(t, d, d.guard.Claim)
		require.ErrorIs(t, late, fence.ErrStale)
		require.Zero(t, lost)
	})
}

// contend lets holders with distinct fencing tokens increment a counter concurrently, in one
// transaction or in two. It returns the numbers of accepted updates and refused claims. A
// transaction that fails with a retryable error counts as neither. In the first round every holder
// reads before any holder writes, so conflicts are certain.
func contend(t *testing.T, row counter, claim claim) (accepted, refused int64) {
	t.Helper()
	const workers, rounds = 8, 10
	var tokens, yes, stale, other atomic.Int64
	name := t.Name()
	var group, firstReads sync.WaitGroup
	firstReads.Add(workers)
	for range workers {
		group.Go(func() {
			for round := range rounds {
				h := holder{row, name, tokens.Add(1), claim}
				var err error
				if round == 0 {
					err = h.raise(t.Context(), false, func() { firstReads.Done(); firstReads.Wait() })
				} else {
					err = h.raise(t.Context(), rand.IntN(2) == 0, func() { time.Sleep(rand.N(2 * time.Millisecond)) })
				}
				switch {
				case err == nil:
					yes.Add(1)
				case errors.Is(err, fence.ErrStale):
					stale.Add(1)
				default:
					other.Add(1)
				}
			}
		})
	}
	group.Wait()
	t.Logf("%d accepted, %d refused, %d to be repeated; the counter is %d", yes.Load(), stale.Load(), other.Load(), row.now(t))
	return yes.Load(), stale.Load()
}

// raise increments the counter, and calls work between the read and the write.
func (h holder) raise(ctx context.Context, atOnce bool, work func()) error {
	if atOnce {
		return h.in(ctx, func(tx *sql.Tx) error {
			n, err := h.read(ctx, tx)
			if err != nil {
				return err
			}
			work()
			return h.overwrite(ctx, tx, n+1)
		})
	}
	n, err := h.reads(ctx)
	work() // even after a refused read, because other holders may be waiting for this call
	if err != nil {
		return err
	}
	return h.in(ctx, func(tx *sql.Tx) error { return h.overwrite(ctx, tx, n+1) })
}

func TestConcurrentHoldersThatClaimLoseNoUpdate(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		row := d.counter(t)
		accepted, refused := contend(t, row, d.guard.Claim)
		require.EqualValues(t, accepted, row.now(t))
		require.Positive(t, accepted)
		require.Positive(t, refused)
	})
}

// This shows that the test above can fail.
func TestConcurrentHoldersThatDoNotClaimLoseUpdates(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		row := d.counter(t)
		accepted, _ := contend(t, row, noClaim)
		require.Less(t, int64(row.now(t)), accepted)
	})
}
