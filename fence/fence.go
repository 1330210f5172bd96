// Package fence lets a database refuse a writer whose lock was lost.
//
// A lock cannot stop a process that sleeps between looking at the lock and writing.
// The store can, if it knows the newest holder. Each lock of a client with
// Options.Fencing has a number, its fence, that is larger than those of the locks of
// that name before it. A [Guard] keeps the greatest fence of each name in a table, and
// refuses transactions that come with a smaller one:
//
//	tx, err := db.BeginTx(ctx, nil)
//	...
//	defer tx.Rollback()
//	if err := guard.Claim(ctx, tx, "settle:2026-06-30", lock.Fence()); err != nil {
//		return err // ErrStale: a newer holder has been here
//	}
//	... // read, compute, write
//	return tx.Commit()
//
// Claim is the first statement of every transaction that writes, and of the one that
// reads what a later write rests on. A comparison at the write alone is not enough:
// it accepts the late write of an old holder if the new one has read but not written
// yet, and the new one then overwrites it.
//
// On MySQL and MariaDB, TRUNCATE and other DDL statements commit implicitly, which ends
// the claim; see [Guard.Claim].
//
// # When a claim is refused
//
// After [ErrStale] roll back, stop the work and release the lock. Do not try again
// with the same fence: it stays too small. If the lock's Err is nil, the counters on
// the Redis masters may have been lost: Client.RaiseFence with the Have of the
// [StaleError], and then a new acquisition, heal that.
//
// The package needs nothing but database/sql, and takes fences of other origin too,
// such as the revision of a key in etcd.
package fence

import (
	"database/sql"
	"errors"
	"fmt"
)

// ErrStale means that the store has seen a greater fence: another client holds the lock,
// or has held it since.
var ErrStale = errors.New("fence: a newer holder has been here")

// errNoRow is what [Check] can tell.
var errNoRow = fmt.Errorf("%w, or there is no such row", ErrStale)

// A StaleError is the error of a refused [Guard.Claim] or [Verify]. It wraps [ErrStale].
type StaleError struct {
	Name  string // of the lock
	Token int64  // the fence that was refused
	Have  int64  // the fence in the store, greater than Token
}

// Error names the lock and both fences.
func (e *StaleError) Error() string {
	return fmt.Sprintf("%v: %q has fence %d in the store, and came with %d", ErrStale, e.Name, e.Have, e.Token)
}

// Unwrap returns [ErrStale].
func (e *StaleError) Unwrap() error { return ErrStale }

// Check is for a write that carries its own guard, because one statement does all of
// the work and nothing was read before:
//
//	err := fence.Check(tx.ExecContext(ctx,
//		"UPDATE settlement SET amount = $1, fence = $2 WHERE day = $3 AND fence <= $2", amount, token, day))
//
// It returns an error that wraps [ErrStale] if no row was changed: the row has a
// greater fence, or does not exist. The error of the statement is returned as it is.
//
// MySQL counts a row that was written with the values it had already as not changed,
// unless the connection asks for found rows: clientFoundRows=true in the DSN of
// go-sql-driver/mysql. With that setting a refused INSERT ... ON DUPLICATE KEY UPDATE
// also counts as one row, and Check returns nil. Use [Verify] for an upsert on MySQL.
//
// The fence column must be a BIGINT. Outside strict mode MySQL clamps a token to the
// range of a smaller type, and the guard then accepts every holder. Check cannot detect
// that; Verify does.
func Check(result sql.Result, err error) error {
	if err != nil {
		return err
	}
	rows, err := result.RowsAffected()
	if err != nil {
		return fmt.Errorf("fence: the driver does not tell whether a row was changed: %w", err)
	}
	if rows == 0 {
		return errNoRow
	}
	return nil
}

// Verify checks a guarded write by reading the row's fence back, so unlike [Check] it
// does not depend on how the driver counts rows. Query the row after the write, in the
// same transaction, and on MySQL with FOR UPDATE:
//
//	row := tx.QueryRowContext(ctx, "SELECT fence FROM settlement WHERE day = ? FOR UPDATE", day)
//	err := fence.Verify(row, "settle:2026-06-30", lock.Fence())
//
// Verify returns nil if the stored fence equals token, and a [*StaleError] with the
// given lock name if it is greater. It returns another error if the stored fence is
// smaller, as in a column that is too narrow, if token is not positive, or if the query
// failed. A missing row is [sql.ErrNoRows], wrapped. Roll back after any error.
func Verify(row *sql.Row, name string, token int64) error {
	var have int64
	if err := row.Scan(&have); err != nil {
		return fmt.Errorf("fence: verify %q: %w", name, err)
	}
	if token <= 0 {
		return fmt.Errorf("fence: verify %q with %d: the lock has no fence: set Options.Fencing", name, token)
	}
	return compare("verify", name, token, have)
}

// compare returns an error unless the database holds token after a write of it.
func compare(op, name string, token, have int64) error {
	switch {
	case have > token:
		return &StaleError{Name: name, Token: token, Have: have}
	case have < token: // a narrow column, or a trigger or a policy of the table
		return fmt.Errorf("fence: %s %q with %d: the database kept %d; check that the fence column is a BIGINT", op, name, token, have)
	}
	return nil
}
