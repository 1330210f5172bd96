package batch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/quorumlock/redlock/fence"
)

// A DB is a *pgxpool.Pool, or any other type that begins transactions.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
}

// A holder works on a day under the day's lock, which may have expired unnoticed.
type holder struct {
	*Job
	day   string
	name  string // the lock's name
	token int64  // the lock's fencing token
}

// claimed runs fn in a transaction that begins with a claim, and so fails if the database has seen
// a higher fencing token. It may call fn more than once; see retry.
func (h *holder) claimed(ctx context.Context, fn func(tx pgx.Tx) error) error {
	return retry(ctx, func() error {
		return pgx.BeginFunc(ctx, h.DB, func(tx pgx.Tx) error {
			if err := h.claim(ctx, tx); err != nil {
				return err
			}
			return fn(tx)
		})
	})
}

// claim must be the first statement of a transaction. It blocks other holders until the
// transaction ends, and makes later claims of older holders fail.
func (h *holder) claim(ctx context.Context, tx pgx.Tx) error {
	err := tx.QueryRow(ctx, guard.ClaimSQL(), h.name, h.token).Scan(nil)
	if !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	stale := &fence.StaleError{Name: h.name, Token: h.token}
	if err := tx.QueryRow(ctx, guard.FenceSQL(), h.name).Scan(&stale.Have); err != nil {
		return err
	}
	return stale
}

// heartbeat repeats the claim until ctx is done. It returns an error, which cancels the work,
// if there is a newer holder or if a heartbeat fails or takes longer than the TTL.
func (h *holder) heartbeat(ctx context.Context) error {
	every := time.NewTicker(h.TTL / 3)
	defer every.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-every.C:
		}
		if err := h.beat(ctx); err != nil && ctx.Err() == nil {
			return fmt.Errorf("heartbeat: %w", err)
		}
	}
}

func (h *holder) beat(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, h.TTL)
	defer cancel()
	return h.claimed(ctx, func(pgx.Tx) error { return nil })
}

// Retries stop after about 3 seconds. The next run resumes the unfinished work.
const (
	tries     = 9
	firstWait = 10 * time.Millisecond
)

// retry runs a transaction, and retries it with backoff after a transient error. A failed
// attempt may have committed, so the transaction must be idempotent.
func retry(ctx context.Context, transaction func() error) error {
	wait := firstWait
	for try := 1; ; try++ {
		err := transaction()
		if err == nil || try == tries || ctx.Err() != nil || !transient(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(wait):
		}
		wait *= 2
	}
}

// transient reports whether err is a connection failure or another error after which the
// transaction can be retried.
func transient(err error) bool {
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) {
		return strings.HasPrefix(pgErr.Code, "40") || // a deadlock, for example
			strings.HasPrefix(pgErr.Code, "08") || // a connection failure, possibly reported by a proxy
			strings.HasPrefix(pgErr.Code, "57P") || // the server is shutting down or starting
			pgErr.Code == "53300" || // too_many_connections
			pgErr.Code == "55P03" || // lock_timeout
			pgErr.Code == "25P03" // idle_in_transaction_session_timeout
	}
	var network net.Error
	return errors.As(err, &network) || errors.Is(err, io.ErrUnexpectedEOF) || pgconn.SafeToRetry(err)
}
