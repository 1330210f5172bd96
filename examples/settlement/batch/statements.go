package batch

import (
	_ "embed" // the schema
	"github.com/quorumlock/redlock/fence"
)

// guard describes the table batch_lock. For each lock name, it stores the highest fencing
// token seen and, in claimed_at, the time of the holder's last claim or heartbeat.
var guard = fence.Guard{Dialect: fence.PostgreSQL, Table: "batch_lock"}

//go:embed schema.sql
var tables string

// Schema returns the statements that create the tables, for a migration.
func Schema() string { return guard.Schema() + ";\n\n" + tables }

const (
	createRun = `INSERT INTO batch_run (day, state, version, attempt) VALUES ($1, 'deleting', 1, 0)
ON CONFLICT (day) DO NOTHING`

	findRun = `SELECT state, version, attempt FROM batch_run WHERE day = $1`

	// moveRun is a compare-and-swap on a run. The version distinguishes two visits to the same
	// state.
	moveRun = `UPDATE batch_run
SET state = $4, version = version + 1, attempt = $5, error = coalesce($6, error), changed_at = now()
WHERE day = $1 AND state = $2 AND version = $3`

	// addToOwed is not idempotent, so it runs only in the transaction that changes the day's state.
	addToOwed = `UPDATE owed SET amount = amount + $2 *
(SELECT coalesce(sum(amount), 0)::bigint FROM settlement_daily WHERE day = $1)`

	deleteSome = `DELETE FROM settlement_daily WHERE day = $1 AND merchant IN
(SELECT merchant FROM settlement_daily WHERE day = $1 ORDER BY merchant LIMIT $2)`

	findMerchants = `SELECT id FROM merchant ORDER BY id`

	findPayments = `SELECT m.id, m.fee, p.amount FROM merchant m
LEFT JOIN payment p ON p.merchant = m.id AND p.day = $1
WHERE m.id = ANY ($2) ORDER BY m.id`

	// register inserts or overwrites rows, except rows written by a newer holder.
	register = `INSERT INTO settlement_daily AS s (day, merchant, payments, amount, fence)
SELECT $1, merchant, payments, amount, $2
FROM unnest($3::bigint[], $4::bigint[], $5::bigint[]) AS new (merchant, payments, amount)
ON CONFLICT (day, merchant) DO UPDATE
SET payments = EXCLUDED.payments, amount = EXCLUDED.amount, fence = EXCLUDED.fence
WHERE s.fence <= EXCLUDED.fence`
)
