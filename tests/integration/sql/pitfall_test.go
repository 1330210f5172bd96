package sql_test

import (
	"database/sql"
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

func TestMariaDBRefusesAClaimAfterAnImplicitCommit(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		d.create(t, "staging", "n int")
		tx := d.begin(t, sql.LevelDefault)
		require.NoError(t, d.guard.Claim(t.Context(), tx, t.Name(), 33))
		_, err := tx.Exec("DELETE FROM staging")
		require.NoError(t, err)
		require.NoError(t, d.guard.Claim(t.Context(), tx, t.Name(), 33), "DELETE keeps the transaction open")

		_, err = tx.Exec("TRUNCATE staging")
		require.NoError(t, err)
		err = d.guard.Claim(t.Context(), tx, t.Name(), 33)
		require.ErrorContains(t, err, "the transaction has already ended")
		require.NotErrorIs(t, err, fence.ErrStale)

		require.NoError(t, d.claim(t, 34), "TRUNCATE has released the claim")
		require.ErrorIs(t, d.guard.Claim(t.Context(), tx, t.Name(), 33), fence.ErrStale)
	})
}

func TestVerifyDetectsARefusedUpsertThatCountsAsARow(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		d.create(t, "daily", "day int PRIMARY KEY, amount bigint NOT NULL, fence bigint NOT NULL")
		found := d.with(t, "clientFoundRows=true")
		upsert := func(token int64) error {
			tx := found.begin(t, sql.LevelDefault)
			require.NoError(t, fence.Check(tx.Exec(`INSERT INTO daily (day, amount, fence) VALUES (1, ?, ?)
ON DUPLICATE KEY UPDATE amount = IF(fence <= VALUES(fence), VALUES(amount), amount),
fence = GREATEST(fence, VALUES(fence))`, token, token)), "Check accepts even a refused upsert")
			err := fence.Verify(tx.QueryRow("SELECT fence FROM daily WHERE day = 1 FOR UPDATE"), "job", token)
			require.NoError(t, tx.Commit())
			return err
		}
		require.NoError(t, upsert(34))
		require.NoError(t, upsert(34))
		require.Equal(t, &fence.StaleError{Name: "job", Token: 33, Have: 34}, upsert(33))
		require.NoError(t, upsert(35))
	})
}

func TestAClampedFencingTokenIsAnError(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		const token = math.MaxInt32 + 10
		d.create(t, "narrow", "name varbinary(100) PRIMARY KEY, fence int NOT NULL, claimed_at timestamp(6) NULL")
		tx := d.with(t, "sql_mode=''").begin(t, sql.LevelDefault)

		err := fence.Guard{Dialect: fence.MySQL, Table: "narrow"}.Claim(t.Context(), tx, "job", token)
		require.ErrorContains(t, err, "BIGINT")
		require.NotErrorIs(t, err, fence.ErrStale)

		require.NoError(t, fence.Check(tx.Exec("UPDATE narrow SET claimed_at = NOW(), fence = ? WHERE fence <= ?", token-1, token-1)),
			"Check accepts the older holder")
		err = fence.Verify(tx.QueryRow("SELECT fence FROM narrow FOR UPDATE"), "job", token-1)
		require.ErrorContains(t, err, "BIGINT")
		require.NotErrorIs(t, err, fence.ErrStale)
	})
}

func TestVerifyTellsAMissingRowFromAStaleWriter(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		require.NoError(t, d.counter(t).write(t.Context(), d, 1, 34))
		verify := func(n int, token int64) error {
			return fence.Verify(d.QueryRow(fmt.Sprint("SELECT fence FROM counter WHERE n = ", n)), "job", token)
		}
		require.NoError(t, verify(1, 34))
		require.ErrorIs(t, verify(1, 33), fence.ErrStale)
		require.ErrorContains(t, verify(1, 0), "set Options.Fencing")
		require.ErrorIs(t, verify(2, 34), sql.ErrNoRows)
		require.NotErrorIs(t, verify(2, 34), fence.ErrStale)
	})
}
