package sql_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

// code returns the SQLSTATE of an error.
func code(err error) string {
	var e *pgconn.PgError
	if errors.As(err, &e) {
		return e.Code
	}
	return ""
}

// At these isolation levels, PostgreSQL fails a blocked claim without comparing tokens, even if the
// blocked claim is newer. The error therefore does not mean that the claim is stale.
func TestASerializationFailureSaysNothingAboutTheFence(t *testing.T) {
	for _, level := range []sql.IsolationLevel{sql.LevelRepeatableRead, sql.LevelSerializable} {
		for _, c := range []struct {
			name          string
			first, second int64
			again         error
		}{
			{"older behind newer", 34, 33, fence.ErrStale},
			{"newer behind older", 33, 34, nil},
		} {
			t.Run(level.String()+", "+c.name, func(t *testing.T) {
				on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
					first, second := d.begin(t, level), d.begin(t, level)
					require.NoError(t, d.guard.Claim(t.Context(), first, t.Name(), c.first))
					result := d.claimBehind(t.Context(), t, second, c.second)
					require.NoError(t, first.Commit())
					err := <-result
					require.Equal(t, "40001", code(err), "%v", err)
					require.NotErrorIs(t, err, fence.ErrStale)
					require.NoError(t, second.Rollback())

					again := d.begin(t, level)
					require.ErrorIs(t, d.guard.Claim(t.Context(), again, t.Name(), c.second), c.again)
				})
			})
		}
	}
}

func TestPostgresTransactionStaysUsableAfterAStaleClaim(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		require.NoError(t, d.claim(t, 34))
		row := d.counter(t)
		tx := d.begin(t, sql.LevelDefault)
		require.ErrorIs(t, d.guard.Claim(t.Context(), tx, t.Name(), 33), fence.ErrStale)
		require.NoError(t, row.overwrite(t.Context(), tx, 1), "only the caller can stop")
	})
}

func TestRollbackToAnEarlierSavepointRevertsTheClaim(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		tx := d.begin(t, sql.LevelDefault)
		_, err := tx.Exec("SAVEPOINT before")
		require.NoError(t, err)
		require.NoError(t, d.guard.Claim(t.Context(), tx, t.Name(), 34))
		_, err = tx.Exec("ROLLBACK TO SAVEPOINT before")
		require.NoError(t, err)
		require.NoError(t, d.claim(t, 33), "does not wait for tx")
	})
}

// A holder that is stopped inside its transaction blocks the next one, until the server
// ends its session.
func TestAnIdleTransactionBlocksTheNextHolderUntilItsTimeout(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		row := d.counter(t)
		stopped := d.begin(t, sql.LevelDefault)
		require.NoError(t, d.guard.Claim(t.Context(), stopped, t.Name(), 33))

		impatient := d.begin(t, sql.LevelDefault)
		_, err := impatient.Exec("SET LOCAL lock_timeout = '50ms'")
		require.NoError(t, err)
		err = d.guard.Claim(t.Context(), impatient, t.Name(), 34)
		require.Equal(t, "55P03", code(err), "%v", err)
		require.NotErrorIs(t, err, fence.ErrStale)
		require.NoError(t, impatient.Rollback())

		_, err = stopped.Exec("SET LOCAL idle_in_transaction_session_timeout = '50ms'")
		require.NoError(t, err)
		require.NoError(t, d.claim(t, 34), "after the timeout")
		require.Error(t, row.overwrite(t.Context(), stopped, 1))
	})
}

func TestADatabaseThatDropsTheClaimIsAnError(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		odd := *d
		odd.guard.Table = "odd_fence"
		d.exec(t, odd.guard.Schema())
		t.Cleanup(func() { d.exec(t, "DROP TABLE odd_fence") })
		d.exec(t, `CREATE OR REPLACE FUNCTION drop_it() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`)
		d.exec(t, `CREATE TRIGGER odd BEFORE INSERT OR UPDATE ON odd_fence FOR EACH ROW EXECUTE FUNCTION drop_it()`)
		require.ErrorIs(t, odd.claim(t, 34), sql.ErrNoRows)
		d.exec(t, `ALTER TABLE odd_fence DISABLE TRIGGER odd`)
		require.NoError(t, odd.claim(t, 33))
		d.exec(t, `ALTER TABLE odd_fence ENABLE TRIGGER odd`)
		require.ErrorContains(t, odd.claim(t, 34), "the database kept 33")
	})
}

// This test follows the pgx usage that ClaimSQL and docs/store.md document.
func TestTheStatementsWorkWithPgxAlone(t *testing.T) {
	on(t, []kind{onPostgres}, func(t *testing.T, d *database) {
		conn, err := pgx.Connect(t.Context(), d.dsn)
		require.NoError(t, err)
		defer conn.Close(context.Background())
		claim := func(token int64) error {
			return pgx.BeginFunc(t.Context(), conn, func(tx pgx.Tx) error {
				err := tx.QueryRow(t.Context(), d.guard.ClaimSQL(), t.Name(), token).Scan(nil)
				if errors.Is(err, pgx.ErrNoRows) {
					return fence.ErrStale
				}
				return err
			})
		}
		require.NoError(t, claim(34))
		require.NoError(t, claim(34))
		require.ErrorIs(t, claim(33), fence.ErrStale)
		var have int64
		require.NoError(t, conn.QueryRow(t.Context(), d.guard.FenceSQL(), t.Name()).Scan(&have))
		require.EqualValues(t, 34, have)
	})
}
