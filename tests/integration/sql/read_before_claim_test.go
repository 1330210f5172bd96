package sql_test

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

// Data that a transaction read before its claim may be stale. Some databases then fail the claim.
func TestAReadBeforeTheClaimIsOldOrEndsTheTransaction(t *testing.T) {
	for _, c := range []struct {
		name     string
		on       kind
		level    sql.IsolationLevel
		settings string
		want     string // expected text in the claim's error; empty if the claim succeeds
		again    int    // the value read after the claim; the current value is 1
	}{
		{"read committed", onPostgres, sql.LevelReadCommitted, "", "", 1},
		{"repeatable read", onPostgres, sql.LevelRepeatableRead, "", "SQLSTATE 40001", 0},
		{"serializable", onPostgres, sql.LevelSerializable, "", "SQLSTATE 40001", 0},
		{"read committed", onMariaDB, sql.LevelReadCommitted, "", "", 1},
		{"repeatable read", onMariaDB, sql.LevelRepeatableRead, "innodb_snapshot_isolation=OFF", "", 0},
		{"repeatable read with snapshot isolation", onMariaDB, sql.LevelRepeatableRead, "innodb_snapshot_isolation=ON", "Error 1020", 0},
		{"serializable", onSQLite, sql.LevelDefault, "", "database is locked", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			on(t, []kind{c.on}, func(t *testing.T, d *database) {
				row := d.counter(t)
				if c.settings != "" {
					d = d.with(t, c.settings)
				}
				require.NoError(t, d.claim(t, 32))
				tx := d.begin(t, c.level)
				seen, err := row.read(t.Context(), tx)
				require.NoError(t, err)
				require.Zero(t, seen)
				other := holder{row, t.Name(), 33, d.guard.Claim}
				require.NoError(t, other.writes(t.Context(), 1))

				err = d.guard.Claim(t.Context(), tx, t.Name(), 34)
				if c.want != "" {
					require.ErrorContains(t, err, c.want)
					require.NotErrorIs(t, err, fence.ErrStale)
					return
				}
				require.NoError(t, err)
				seen, err = row.read(t.Context(), tx)
				require.NoError(t, err)
				require.Equal(t, c.again, seen)
			})
		})
	}
}
