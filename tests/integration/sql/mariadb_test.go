package sql_test

import (
	"database/sql"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

func TestMySQLRefusesAWaitingClaimInEveryIsolationLevel(t *testing.T) {
	for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
		t.Run(level.String(), func(t *testing.T) {
			on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
				newer, older := d.begin(t, level), d.begin(t, level)
				require.NoError(t, d.guard.Claim(t.Context(), newer, t.Name(), 34))
				result := d.claimBehind(t.Context(), t, older, 33)
				require.NoError(t, newer.Commit())
				require.ErrorIs(t, <-result, fence.ErrStale)
			})
		})
	}
}

func TestMySQLsLockTimeoutSaysNothingAboutTheFence(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		stopped := d.begin(t, sql.LevelDefault)
		require.NoError(t, d.guard.Claim(t.Context(), stopped, t.Name(), 33))
		err := d.with(t, "innodb_lock_wait_timeout=0").claim(t, 34)
		var timeout *mysql.MySQLError
		require.ErrorAs(t, err, &timeout)
		require.EqualValues(t, 1205, timeout.Number)
		require.NotErrorIs(t, err, fence.ErrStale)
	})
}

func TestAnIdleTransactionOfMariaDBBlocksTheNextHolderUntilItsTimeout(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		row := d.counter(t)
		stopped := d.with(t, "").begin(t, sql.LevelDefault) // uses a separate connection pool
		require.NoError(t, d.guard.Claim(t.Context(), stopped, t.Name(), 33))
		// Set the timeout after the claim, so that it cannot abort the claim.
		_, err := stopped.Exec("SET SESSION idle_transaction_timeout = 1")
		require.NoError(t, err)
		require.NoError(t, d.claim(t, 34), "after the timeout")
		require.Error(t, row.overwrite(t.Context(), stopped, 1))
	})
}

// A transaction's snapshot may predate the newer holder's claim, so its own claim must read the
// current row.
func TestMySQLRefusesAStaleClaimThatCannotSeeTheNewerOne(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		require.NoError(t, d.claim(t, 33))
		tx := d.with(t, "innodb_snapshot_isolation=OFF").begin(t, sql.LevelRepeatableRead)
		seen, err := d.guard.Fence(t.Context(), tx, t.Name())
		require.NoError(t, err)
		require.EqualValues(t, 33, seen)
		require.NoError(t, d.claim(t, 34))
		require.ErrorIs(t, d.guard.Claim(t.Context(), tx, t.Name(), 33), fence.ErrStale)
	})
}
