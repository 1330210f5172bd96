package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
)

// A Dialect identifies the SQL dialect of a database.
type Dialect uint8

// The databases that a [Guard] supports.
const (
	PostgreSQL Dialect = iota // 9.5 or later
	MySQL                     // 5.7 or later, or MariaDB; guarded tables must be transactional (InnoDB)
	SQLite                    // 3.35 or later
)

// String returns the name of the constant.
func (d Dialect) String() string {
	if int(d) < len(dialects) {
		return dialects[d].name
	}
	return fmt.Sprintf("Dialect(%d)", uint8(d))
}

// statements holds the SQL of one dialect, written for defaultTable.
type statements struct {
	name   string // the dialect's name
	schema string
	claim  string
	fence  string
	latest string // suffix for fence: read the latest row at any isolation level
	inTx   string // suffix for fence: match no row outside a transaction, if the server can tell
	begin  string // a statement that fails within a transaction and leaves it unchanged, if any
}

var dialects = [...]statements{
	PostgreSQL: {
		name: "PostgreSQL",
		// Collation "C" does not depend on the system's locale libraries, whose upgrades can
		// make an index miss a name.
		schema: `CREATE TABLE IF NOT EXISTS redlock_fence (
	name text COLLATE "C" PRIMARY KEY,
	fence bigint NOT NULL CHECK (fence > 0),
	claimed_at timestamptz NOT NULL DEFAULT CURRENT_TIMESTAMP
)`,
		claim: `INSERT INTO redlock_fence AS f (name, fence) VALUES ($1, $2)
ON CONFLICT (name) DO UPDATE SET fence = EXCLUDED.fence, claimed_at = CURRENT_TIMESTAMP
WHERE f.fence <= EXCLUDED.fence RETURNING fence`,
		fence: `SELECT fence FROM redlock_fence WHERE name = $1`,
	},
	// MySQL has no RETURNING, and the affected-row count of an upsert depends on connection
	// settings, so the token is always read back.
	MySQL: {
		name: "MySQL",
		schema: `CREATE TABLE IF NOT EXISTS redlock_fence (
	name varbinary(1024) NOT NULL PRIMARY KEY,
	fence bigint NOT NULL CHECK (fence > 0),
	claimed_at timestamp(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)
) ENGINE=InnoDB ROW_FORMAT=DYNAMIC`,
		claim: `INSERT INTO redlock_fence (name, fence) VALUES (?, ?)
ON DUPLICATE KEY UPDATE claimed_at = IF(fence <= VALUES(fence), CURRENT_TIMESTAMP(6), claimed_at),
fence = GREATEST(fence, VALUES(fence))`,
		fence:  `SELECT fence FROM redlock_fence WHERE name = ?`,
		latest: ` FOR UPDATE`,
		// Only MariaDB has the variable, and only MariaDB executes this kind of comment.
		inTx: ` /*M! AND @@in_transaction = 1 */`,
	},
	SQLite: {
		name: "SQLite",
		schema: `CREATE TABLE IF NOT EXISTS redlock_fence (
	name text NOT NULL PRIMARY KEY,
	fence integer NOT NULL CHECK (fence > 0),
	claimed_at text NOT NULL DEFAULT CURRENT_TIMESTAMP
)`,
		claim: `INSERT INTO redlock_fence AS f (name, fence) VALUES (?, ?)
ON CONFLICT (name) DO UPDATE SET fence = EXCLUDED.fence, claimed_at = CURRENT_TIMESTAMP
WHERE f.fence <= EXCLUDED.fence RETURNING fence`,
		fence: `SELECT fence FROM redlock_fence WHERE name = ?`,
		// SQLite has no SQL function that reports whether a transaction is open.
		begin: `BEGIN`,
	},
}

// of returns the statements rewritten for the given table.
func (s statements) of(table string) statements {
	for _, statement := range []*string{&s.schema, &s.claim, &s.fence} {
		*statement = strings.Replace(*statement, defaultTable, table, 1)
	}
	return s
}

var errTxEnded = errors.New("the transaction has already ended, so the claim guards nothing: a failed statement can roll it back, and on MySQL, DDL such as TRUNCATE commits it")

// run claims name and returns the token that the database holds afterwards.
func (s statements) run(ctx context.Context, tx *sql.Tx, name string, token int64) (have int64, err error) {
	err = tx.QueryRowContext(ctx, s.claim, name, token).Scan(&have)
	if err == nil && s.begin != "" {
		return have, s.requireTx(ctx, tx)
	}
	if !errors.Is(err, sql.ErrNoRows) {
		return have, err
	}
	err = tx.QueryRowContext(ctx, s.fence+s.inTx+s.latest, name).Scan(&have)
	if s.inTx == "" || !errors.Is(err, sql.ErrNoRows) {
		return have, err
	}
	// If the row exists, the transaction has ended. A stale token is still reported as stale.
	err = tx.QueryRowContext(ctx, s.fence+s.latest, name).Scan(&have)
	if err == nil && have <= token {
		err = errTxEnded
	}
	return have, err
}

// requireTx returns an error if the database has ended tx, which database/sql does not notice.
func (s statements) requireTx(ctx context.Context, tx *sql.Tx) error {
	if _, err := tx.ExecContext(ctx, s.begin); err != nil {
		return ctx.Err() // the expected failure, unless ctx caused it
	}
	// The next claim would mistake the new transaction for tx.
	_, err := tx.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
	return errors.Join(errTxEnded, err)
}
