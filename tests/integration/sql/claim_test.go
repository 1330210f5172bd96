package sql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

func TestNewEqualAndNewerClaimsPassAndOlderOnesAreRefused(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		have, err := d.guard.Fence(t.Context(), d, t.Name())
		require.NoError(t, err)
		require.Zero(t, have, "never claimed")
		for _, token := range []int64{33, 33, 34, 1<<53 - 1} {
			require.NoError(t, d.claim(t, token))
			have, err := d.guard.Fence(t.Context(), d, t.Name())
			require.NoError(t, err)
			require.Equal(t, token, have)
		}
		err = d.claim(t, 34)
		require.ErrorIs(t, err, fence.ErrStale)
		var stale *fence.StaleError
		require.ErrorAs(t, err, &stale)
		require.Equal(t, fence.StaleError{Name: t.Name(), Token: 34, Have: 1<<53 - 1}, *stale)
	})
}

func TestClaimIsRolledBackWithItsTransaction(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		require.NoError(t, d.claim(t, 33))
		tx := d.begin(t, sql.LevelDefault)
		require.NoError(t, d.guard.Claim(t.Context(), tx, t.Name(), 34))
		require.NoError(t, tx.Rollback())
		require.NoError(t, d.claim(t, 33))
	})
}

func TestBlockedClaimIsDecidedWhenTheOtherTransactionEnds(t *testing.T) {
	for _, c := range []struct {
		name   string
		before int64 // token claimed before both transactions; 0 if the row does not exist
		end    func(*sql.Tx) error
		want   error
	}{
		{"the newer one of a new name commits", 0, (*sql.Tx).Commit, fence.ErrStale},
		{"the newer one of a known name commits", 5, (*sql.Tx).Commit, fence.ErrStale},
		{"the newer one of a new name is rolled back", 0, (*sql.Tx).Rollback, nil},
		{"the newer one of a known name is rolled back", 5, (*sql.Tx).Rollback, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			on(t, all, func(t *testing.T, d *database) {
				if c.before > 0 {
					require.NoError(t, d.claim(t, c.before))
				}
				newer, older := d.begin(t, sql.LevelDefault), d.begin(t, sql.LevelDefault)
				require.NoError(t, d.guard.Claim(t.Context(), newer, t.Name(), 34))
				result := d.claimBehind(t.Context(), t, older, 33)
				require.NoError(t, c.end(newer))
				require.ErrorIs(t, <-result, c.want)
			})
		})
	}
}

func TestAClaimThatWaitsEndsWithItsContext(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		holder, waiter := d.begin(t, sql.LevelDefault), d.begin(t, sql.LevelDefault)
		require.NoError(t, d.guard.Claim(t.Context(), holder, t.Name(), 33))
		ctx, cancel := context.WithCancel(t.Context())
		result := d.claimBehind(ctx, t, waiter, 34)
		cancel()
		select {
		case err := <-result:
			require.ErrorIs(t, err, context.Canceled)
		case <-time.After(hangGuard / 2): // before any database's own lock timeout
			t.Fatal("the claim still waits")
		}
		_ = waiter.Rollback()
		require.NoError(t, holder.Commit())
		require.NoError(t, d.claim(t, 33), "34 was never claimed")
	})
}

func TestEveryNameHasAFenceOfItsOwn(t *testing.T) {
	names := []string{
		"a", "A", "a ", " a", "ä", "a\u0308", "%a", "a%", "'a'; DROP TABLE redlock_fence; --", `\a`, "a\n", "🔒",
		strings.Repeat("x", 1023), strings.Repeat("x", 1024),
	}
	on(t, all, func(t *testing.T, d *database) {
		for i, name := range names { // tokens decrease, so a name that shared a row would be refused
			tx := d.begin(t, sql.LevelDefault)
			require.NoError(t, d.guard.Claim(t.Context(), tx, name, int64(len(names)-i)), "%q", name)
			require.NoError(t, tx.Commit())
		}
	})
}

func TestATableOfAnotherNameIsUsed(t *testing.T) {
	schemas := map[fence.Dialect]string{fence.PostgreSQL: "public", fence.MySQL: "redlock", fence.SQLite: "main"}
	on(t, all, func(t *testing.T, d *database) {
		other := *d
		other.guard.Table = schemas[d.guard.Dialect] + ".Fences_2"
		d.exec(t, other.guard.Schema())
		t.Cleanup(func() { d.exec(t, "DROP TABLE "+other.guard.Table) })
		require.NoError(t, other.claim(t, 34))
		require.ErrorIs(t, other.claim(t, 33), fence.ErrStale)
		require.NoError(t, d.claim(t, 33), "the default table knows nothing of it")
	})
}

func TestAGuardOfAnotherDialectLetsNoStaleClaimPass(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		require.NoError(t, d.claim(t, 34))
		for _, dialect := range []fence.Dialect{fence.PostgreSQL, fence.MySQL, fence.SQLite} {
			wrong := *d
			wrong.guard.Dialect = dialect
			err := wrong.claim(t, 33)
			if !errors.Is(err, fence.ErrStale) { // SQLite also accepts the PostgreSQL statement
				require.ErrorContains(t, err, fmt.Sprintf("in a %v database", dialect))
			}
		}
	})
}

func TestAClaimWithoutATableIsAnErrorThatSaysSo(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		missing := *d
		missing.guard.Table = "nowhere"
		err := missing.claim(t, 33)
		require.ErrorContains(t, err, "nowhere")
		require.NotErrorIs(t, err, fence.ErrStale)
	})
}

// Claim rejects a zero token itself. The table must reject it too, for programs that run ClaimSQL
// directly.
func TestTheTableRefusesALockWithoutAFence(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		_, err := d.Exec(d.guard.ClaimSQL(), t.Name(), 0)
		require.Error(t, err, "a new name")
		require.NoError(t, d.claim(t, 33))
		_, err = d.Exec(d.guard.ClaimSQL(), t.Name(), 0)
		require.Error(t, err, "a known name")
	})
}

// The documentation of Schema allows deleting rows by claimed_at, so only an accepted claim may
// update it.
func TestOnlyAnAcceptedClaimUpdatesClaimedAt(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		since := func() (rows int) {
			require.NoError(t, d.QueryRow("SELECT count(*) FROM redlock_fence WHERE claimed_at > '2001-01-01 00:00:00'").Scan(&rows))
			return rows
		}
		require.NoError(t, d.claim(t, 34))
		d.exec(t, "UPDATE redlock_fence SET claimed_at = '2000-01-01 00:00:00'")
		require.Error(t, d.claim(t, 33))
		require.Zero(t, since(), "a stale claim")
		require.NoError(t, d.claim(t, 34))
		require.Equal(t, 1, since(), "the holder's next transaction")
	})
}

// Programs that do not use database/sql read the result from the row that the statement returns.
func TestTheStatementAloneTellsWhetherAClaimHolds(t *testing.T) {
	on(t, []kind{onPostgres, onSQLite}, func(t *testing.T, d *database) {
		claim := func(token int64) (have int64, err error) {
			return have, d.QueryRow(d.guard.ClaimSQL(), t.Name(), token).Scan(&have)
		}
		for _, token := range []int64{33, 33, 34} {
			have, err := claim(token)
			require.NoError(t, err, "%d", token)
			require.Equal(t, token, have)
		}
		_, err := claim(33)
		require.ErrorIs(t, err, sql.ErrNoRows)
	})
}
