package sql_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/fence"
)

func TestARowGuardAcceptsTheSameHolderAgainAndRefusesAnOlderOne(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		row := d.counter(t)
		require.NoError(t, row.write(t.Context(), d, 1, 34))
		require.NoError(t, row.write(t.Context(), d, 2, 34))
		require.ErrorIs(t, row.write(t.Context(), d, 3, 33), fence.ErrStale)
		require.Equal(t, 2, row.now(t))
	})
}

func TestAGuardedUpsertRefusesAnOlderHolder(t *testing.T) {
	on(t, []kind{onPostgres, onSQLite}, func(t *testing.T, d *database) {
		d.create(t, "settlement_daily", "day text PRIMARY KEY, amount int NOT NULL, fence bigint NOT NULL")
		upsert := func(amount, token int) error {
			return fence.Check(d.ExecContext(t.Context(), fmt.Sprintf(`INSERT INTO settlement_daily AS s (day, amount, fence)
VALUES ('2026-06-30', %d, %d)
ON CONFLICT (day) DO UPDATE SET amount = EXCLUDED.amount, fence = EXCLUDED.fence
WHERE s.fence <= EXCLUDED.fence`, amount, token)))
		}
		require.NoError(t, upsert(100, 34))
		require.ErrorIs(t, upsert(90, 33), fence.ErrStale)
		require.NoError(t, upsert(110, 35))
	})
}

func TestCheckCannotTellAStaleWriterFromAMissingRow(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		row := d.counter(t)
		d.exec(t, "DELETE FROM counter")
		require.ErrorIs(t, row.write(t.Context(), d, 1, 34), fence.ErrStale)
	})
}

func TestCheckReturnsTheErrorOfTheStatement(t *testing.T) {
	on(t, all, func(t *testing.T, d *database) {
		err := fence.Check(d.ExecContext(t.Context(), "UPDATE nowhere SET n = 1"))
		require.ErrorContains(t, err, "nowhere")
		require.NotErrorIs(t, err, fence.ErrStale)
	})
}

func TestMySQLCountsARowWithTheSameValuesOnlyIfAskedTo(t *testing.T) {
	on(t, []kind{onMariaDB}, func(t *testing.T, d *database) {
		row := d.counter(t)
		require.NoError(t, row.write(t.Context(), d, 1, 34))
		require.ErrorIs(t, row.write(t.Context(), d, 1, 34), fence.ErrStale, "it is not")

		found := d.with(t, "clientFoundRows=true")
		require.NoError(t, row.write(t.Context(), found, 1, 34))
		require.ErrorIs(t, row.write(t.Context(), found, 1, 33), fence.ErrStale)
	})
}
