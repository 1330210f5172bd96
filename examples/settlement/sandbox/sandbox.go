// Package sandbox creates a temporary schema with sample payments for package batch.
package sandbox

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/quorumlock/redlock/examples/settlement/batch"
)

// A Sandbox is a schema with the tables of package batch.
type Sandbox struct {
	*pgxpool.Pool
	DSN    string
	Schema string
}

// Size specifies how much sample data a new Sandbox has.
type Size struct {
	Days      []string
	Merchants int // at least 2; the last merchant gets no payments
	Payments  int // per day
}

// New creates a schema with deterministic merchants and payments. It fails if the schema
// exists. The caller must call Remove.
func New(ctx context.Context, dsn, schema string, size Size) (*Sandbox, error) {
	s, err := create(ctx, dsn, schema)
	if err != nil {
		return nil, err
	}
	err = s.fill(ctx, size)
	if err != nil {
		s.Remove()
		return nil, err
	}
	return s, nil
}

// Copy creates a second schema with the same merchants and payments, none of them settled. The
// caller must call Remove.
func (s *Sandbox) Copy(ctx context.Context) (*Sandbox, error) {
	c, err := create(ctx, s.DSN, s.Schema+"_copy")
	if err != nil {
		return nil, err
	}
	from := pgx.Identifier{s.Schema}.Sanitize()
	_, err = c.Exec(ctx, fmt.Sprintf(`INSERT INTO merchant SELECT * FROM %[1]s.merchant;
INSERT INTO payment SELECT * FROM %[1]s.payment`, from))
	if err != nil {
		c.Remove()
		return nil, err
	}
	return c, nil
}

func create(ctx context.Context, dsn, schema string) (*Sandbox, error) {
	pool, err := Connect(ctx, dsn, schema)
	if err != nil {
		return nil, err
	}
	s := &Sandbox{Pool: pool, DSN: dsn, Schema: schema}
	if _, err := s.Exec(ctx, "CREATE SCHEMA "+pgx.Identifier{schema}.Sanitize()); err != nil {
		pool.Close() // do not drop a schema that already existed
		return nil, fmt.Errorf("create the sandbox schema: %w", err)
	}
	if _, err := s.Exec(ctx, batch.Schema()); err != nil {
		s.Remove()
		return nil, fmt.Errorf("create the tables: %w", err)
	}
	return s, nil
}

// Connect returns a connection pool that uses the tables of schema. PostgreSQL closes
// connections that are idle in a transaction, because they may block other servers. The
// timeout is 2 s unless dsn sets idle_in_transaction_session_timeout.
func Connect(ctx context.Context, dsn, schema string) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(dsn)
	if err != nil {
		return nil, err
	}
	config.MaxConns = 6
	config.ConnConfig.RuntimeParams["search_path"] = schema
	const idleTimeout = "idle_in_transaction_session_timeout"
	config.ConnConfig.RuntimeParams[idleTimeout] = cmp.Or(config.ConnConfig.RuntimeParams[idleTimeout], "2s")
	config.ConnConfig.RuntimeParams["client_min_messages"] = "warning"
	return pgxpool.NewWithConfig(ctx, config)
}

func (s *Sandbox) fill(ctx context.Context, size Size) error {
	_, err := s.Exec(ctx, `INSERT INTO merchant SELECT i, i * 37 % 300 FROM generate_series(1, $1::int) i`, size.Merchants)
	if err != nil {
		return err
	}
	_, err = s.Exec(ctx, `INSERT INTO payment
SELECT (n - 1) * $3 + i, day::date, 1 + i * 31 % ($2::int - 1), 100 + (n * 13 + i) * 7919 % 99900
FROM unnest($1::text[]) WITH ORDINALITY d (day, n), generate_series(1, $3::int) i`, size.Days, size.Merchants, size.Payments)
	return err
}

// Remove drops the schema with its tables, and closes the pool.
func (s *Sandbox) Remove() {
	// The schema must be dropped even if the caller's context is done.
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, _ = s.Exec(ctx, "DROP SCHEMA "+pgx.Identifier{s.Schema}.Sanitize()+" CASCADE")
	s.Close()
}

// A Result summarizes the settlement of all days.
type Result struct {
	Rows     int64 // number of rows in settlement_daily
	Payments int64 // summed over those rows, as is Amount
	Amount   int64
	Owed     int64
	Digest   string // hash of all rows, without the fence column
}

// String formats the result without its digest.
func (r Result) String() string {
	return fmt.Sprintf("%d rows with %d payments, sum %d, owed %d", r.Rows, r.Payments, r.Amount, r.Owed)
}

// Result summarizes the current contents of the tables.
func (s *Sandbox) Result(ctx context.Context) (r Result, err error) {
	err = s.QueryRow(ctx, `SELECT count(*), coalesce(sum(payments), 0)::bigint, coalesce(sum(amount), 0)::bigint,
(SELECT amount FROM owed), md5(coalesce(string_agg(concat_ws(' ', day, merchant, payments, amount), ',' ORDER BY day, merchant), ''))
FROM settlement_daily`).Scan(&r.Rows, &r.Payments, &r.Amount, &r.Owed, &r.Digest)
	return r, err
}
