package sql_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

// These tests cover the alternative guards in docs/store.md, with the sequence of events in
// lateWrite.

// A version column also prevents a lost update, but it refuses the new holder instead of the old
// holder.
func TestAVersionRefusesTheSecondWriter(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		row := d.counter(t)
		write := func(n, version int) error {
			return fence.Check(d.ExecContext(t.Context(),
				fmt.Sprintf("UPDATE counter SET n = %d, fence = fence + 1 WHERE fence = %d", n, version)))
		}
		const seenByBoth = 0
		require.NoError(t, write(1, seenByBoth), "late, of the old holder")
		require.Error(t, write(1, seenByBoth), "of the new one")
		require.Equal(t, 1, row.now(t))
	})
}

// An advisory lock only serializes transactions, so it does not refuse a stale holder.
func TestAnAdvisoryLockRefusesNobody(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		lost, late := lateWrite(t, d, func(ctx context.Context, tx *sql.Tx, name string, _ int64) error {
			_, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock(hashtextextended($1, 0))", name)
			return err
		})
		require.NoError(t, late)
		require.Equal(t, 1, lost)
	})
}

func TestAUniqueConstraintLetsOnePeriodBeDoneOnce(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		d.create(t, "done", "job varchar(100), period varchar(10), PRIMARY KEY (job, period)")
		d.exec(t, "INSERT INTO done VALUES ('settle', '2026-06-30')")
		_, err := d.Exec("INSERT INTO done VALUES ('settle', '2026-06-30')")
		require.Error(t, err)
	})
}
