package fence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

const (
	defaultTable = "redlock_fence"
	maxName      = 1024 // bytes, as of a lock's name
)

// tableName is what may stand in a statement without quotes: a table, or schema.table.
var tableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*(\.[A-Za-z_][A-Za-z0-9_]*)?$`)

// A Guard keeps the greatest fence of each lock's name in a table of the database that
// it guards. The zero value is for PostgreSQL and the table redlock_fence. A Guard may
// be copied and used by several goroutines.
type Guard struct {
	// Dialect is the kind of the database.
	Dialect Dialect

	// Table is the name of the table, or schema.table, of letters, digits and
	// underscores. Empty means redlock_fence.
	Table string
}

// A Querier is a *sql.DB, *sql.Conn or *sql.Tx.
type Querier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// Schema returns the statement that creates the table if it does not exist. It belongs
// in a migration: PostgreSQL may answer with an error if several programs run it at the
// same time, and MySQL commits the transaction that it is run in. Programs that claim
// need the rights to select, insert and update. In a table of your own design, the
// fence column must be a BIGINT.
//
// The table has one row for each name ever claimed. Delete a row (column claimed_at is
// the time of its latest claim) only when no older holder can still be about to write.
//
// Schema panics if Dialect or Table cannot be used.
func (g Guard) Schema() string { return g.must().schema }

// ClaimSQL returns the statement of [Guard.Claim], for programs without database/sql.
// Its arguments are the lock's name and its fence; the table refuses 0, the fence of a
// lock without Options.Fencing. With PostgreSQL and SQLite the statement returns one row
// if the claim holds, and none if the fence is stale. In pgx:
//
//	err := tx.QueryRow(ctx, guard.ClaimSQL(), name, lock.Fence()).Scan(nil)
//	if errors.Is(err, pgx.ErrNoRows) {
//		return fence.ErrStale
//	}
//
// With MySQL it returns no rows: [Guard.FenceSQL] with " FOR UPDATE" behind it has to
// follow, and has to return the fence that was claimed.
//
// ClaimSQL panics if Dialect or Table cannot be used.
func (g Guard) ClaimSQL() string { return g.must().claim }

// FenceSQL returns the statement of [Guard.Fence]. Its argument is the lock's name.
// FenceSQL panics if Dialect or Table cannot be used.
func (g Guard) FenceSQL() string { return g.must().fence }

// Claim records that tx does the work of a lock's holder: name is the lock's, token its
// fence. It returns nil if the store has seen no greater fence of that name.
// From then on until the end of tx nobody else can claim the name: a second claim waits
// for tx, and is judged after it. The same fence may claim again: in the holder's next
// transaction, or when a commit whose answer was lost is repeated.
//
// Claim must be the first statement of tx. It takes a *sql.Tx because a claim outside
// of the transaction that writes would guard nothing. A rollback undoes it, also one to
// a savepoint from before the claim.
//
// On MySQL and MariaDB, TRUNCATE, CREATE, ALTER, DROP, LOCK TABLES and similar statements
// commit implicitly. That ends the claim, and later statements of tx commit one by one,
// unguarded. Use DELETE instead of TRUNCATE, and run DDL outside tx. On MariaDB, Claim
// fails if tx has already ended in this way; on MySQL it cannot tell.
//
// After any error roll tx back. The error is
//
//   - a [*StaleError], which wraps [ErrStale], if a newer holder has claimed the name.
//     The transaction could go on, on PostgreSQL too, and must not.
//   - that of the database, wrapped. One that asks for the transaction to be repeated
//     says nothing about the fence: PostgreSQL's "could not serialize access" (SQLSTATE
//     40001), with which a claim that had to wait ends in REPEATABLE READ and
//     SERIALIZABLE, a deadlock, a lock timeout, SQLITE_BUSY. The claim of the new
//     transaction decides.
//   - that of the context, wrapped, if it ended first.
//   - another one if tx has ended by an implicit commit, or the table did not store token.
//   - another one if the arguments or the Guard cannot be used; then nothing was sent.
//     A name has 1 to 1024 bytes, is UTF-8 and has no NUL; token is above 0.
func (g Guard) Claim(ctx context.Context, tx *sql.Tx, name string, token int64) error {
	s, err := g.statements(name)
	if err != nil {
		return err
	}
	if token <= 0 {
		return fmt.Errorf("fence: claim %q with %d: the lock has no fence: set Options.Fencing", name, token)
	}
	have, err := s.run(ctx, tx, name, token)
	if err != nil {
		return fmt.Errorf("fence: claim %q in a %v database: %w", name, g.Dialect, withContext(ctx, err))
	}
	return compare("claim", name, token, have)
}

// Fence returns the greatest fence that has claimed name, or 0 if none has. It locks
// nothing: to decide on a write, use [Guard.Claim]. In a transaction it must not come
// before the claim.
func (g Guard) Fence(ctx context.Context, q Querier, name string) (int64, error) {
	s, err := g.statements(name)
	if err != nil {
		return 0, err
	}
	var have int64
	err = q.QueryRowContext(ctx, s.fence, name).Scan(&have)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return 0, fmt.Errorf("fence: look for %q in a %v database: %w", name, g.Dialect, withContext(ctx, err))
	}
	return have, nil
}

// withContext adds the context's error to that of a driver which hides it.
func withContext(ctx context.Context, err error) error {
	if ended := ctx.Err(); ended != nil && !errors.Is(err, ended) {
		return fmt.Errorf("%w: %w", ended, err)
	}
	return err
}

// statements returns those of the guard if they can be used for a name.
func (g Guard) statements(name string) (statements, error) {
	switch {
	case name == "" || len(name) > maxName:
		return statements{}, fmt.Errorf("fence: name of %d bytes, want 1 to %d", len(name), maxName)
	case !utf8.ValidString(name) || strings.ContainsRune(name, 0):
		return statements{}, fmt.Errorf("fence: name %q, want UTF-8 without NUL", name)
	}
	return g.find()
}

func (g Guard) find() (statements, error) {
	if int(g.Dialect) >= len(dialects) {
		return statements{}, fmt.Errorf("fence: %v, want PostgreSQL, MySQL or SQLite", g.Dialect)
	}
	s := dialects[g.Dialect]
	if g.Table == "" {
		return s, nil
	}
	if !tableName.MatchString(g.Table) {
		return statements{}, fmt.Errorf("fence: table %q, want a name or schema.name of letters, digits and underscores", g.Table)
	}
	return s.of(g.Table), nil
}

func (g Guard) must() statements {
	s, err := g.find()
	if err != nil {
		panic(err)
	}
	return s
}
