// Package fence uses fencing tokens to make a SQL database reject writes from a client that has
// lost its lock.
//
// A lock alone cannot stop a process that pauses between checking the lock and writing. With
// Options.Fencing, each lock has a fencing token that is greater than the tokens of all earlier
// locks of the same name. A [Guard] records the greatest token for each name in a table, and
// rejects transactions that present a smaller token:
//
//	tx, err := db.BeginTx(ctx, nil)
//	...
//	defer tx.Rollback()
//	if err := guard.Claim(ctx, tx, "settle:2026-06-30", lock.Fence()); err != nil {
//		return err // ErrStale: a newer holder has claimed the name
//	}
//	... // read, compute, write
//	return tx.Commit()
//
// Call Claim first in every transaction that writes, and in every transaction that reads data on
// which a later write depends. Checking the token only when writing is not enough: if the new
// holder has read but not yet written, the old holder's late write is accepted, and the new
// holder then overwrites it.
//
// On MySQL and MariaDB, TRUNCATE and other DDL statements commit implicitly, which ends
// the claim; see [Guard.Claim].
//
// # When a claim is rejected
//
// After [ErrStale], roll back, stop the work and release the lock. Retrying with the same token
// cannot succeed. If the lock's Err method still returns nil, the Redis masters may have lost
// their fencing counters. To recover, call Client.RaiseFence with [StaleError.Have], then
// acquire the lock again.
//
// The package depends only on database/sql, and also accepts fencing tokens from other sources,
// such as the revision of an etcd key.
package fence

import (
	"database/sql"
	"errors"
	"fmt"
)

// ErrStale means that the database has seen a greater fencing token: another client has acquired
// the lock since this token was issued.
var ErrStale = errors.New("fence: a newer holder has been here")

// errNoRow is returned by [Check], which cannot distinguish a stale token from a missing row.
var errNoRow = fmt.Errorf("%w, or there is no such row", ErrStale)

// A StaleError is returned by [Guard.Claim] and [Verify] when they reject a fencing token. It
// wraps [ErrStale].
type StaleError struct {
	Name  string // the lock name
	Token int64  // the rejected fencing token
	Have  int64  // the token in the database, greater than Token
}

// Error returns a message with the lock name and both tokens.
func (e *StaleError) Error() string {
	return fmt.Sprintf("%v: %q has fence %d in the store, and came with %d", ErrStale, e.Name, e.Have, e.Token)
}

// Unwrap returns [ErrStale].
func (e *StaleError) Unwrap() error { return ErrStale }

// Check interprets the result of a statement that compares the fencing token itself. Use it when
// a single statement does all the work and depends on no earlier read:
//
//	err := fence.Check(tx.ExecContext(ctx,
//		"UPDATE settlement SET amount = $1, fence = $2 WHERE day = $3 AND fence <= $2", amount, token, day))
//
// Check returns an error that wraps [ErrStale] if no row was affected, which means that the row
// has a greater token or does not exist. A non-nil err is returned unchanged.
//
// MySQL does not count a row as affected if the update leaves its values unchanged, unless the
// connection asks for found rows (clientFoundRows=true in the DSN of go-sql-driver/mysql). With
// that setting, a rejected INSERT ... ON DUPLICATE KEY UPDATE also counts as one row, and Check
// returns nil. Use [Verify] for an upsert on MySQL.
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

// Verify checks a guarded write by reading back the row's fencing token, so unlike [Check] it
// does not depend on how the driver counts rows. Query the row after the write, in the same
// transaction, and on MySQL with FOR UPDATE:
//
//	row := tx.QueryRowContext(ctx, "SELECT fence FROM settlement WHERE day = ? FOR UPDATE", day)
//	err := fence.Verify(row, "settle:2026-06-30", lock.Fence())
//
// Verify returns nil if the stored token equals token, and a [*StaleError] with the given lock
// name if it is greater. It returns another error if the stored token is smaller, as in a column
// that is too narrow, if token is not positive, or if the query failed. If the row is missing,
// the error wraps [sql.ErrNoRows]. Roll back after any error.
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

// compare returns an error unless have, the value read back after a write, equals token.
func compare(op, name string, token, have int64) error {
	switch {
	case have > token:
		return &StaleError{Name: name, Token: token, Have: have}
	case have < token: // a narrow column, a trigger or a row policy
		return fmt.Errorf("fence: %s %q with %d: the database kept %d; check that the fence column is a BIGINT", op, name, token, have)
	}
	return nil
}
