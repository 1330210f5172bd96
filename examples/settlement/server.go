package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/testbed/reexec"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/examples/settlement/batch"
	"github.com/quorumlock/redlock/examples/settlement/sandbox"
	"github.com/quorumlock/redlock/fence"
)

// An order is what a server, a process of its own, has to do.
type order struct {
	DSN, Schema string
	Masters     []string
	Name        string
	Day         string
	Again       bool          // the day is registered, and to be done anew
	TTL         time.Duration // of the lock
	NodeTimeout time.Duration
	Chunk       int           // merchants at once
	Behind      time.Duration // its clock
	WaitAt      string        // the message after which it waits for a line on its standard input
	Skip        time.Duration // how far its clock advances during that wait
	Unaware     bool          // its writes are on their way when the lock is lost
}

const role = "settlement-server"

func init() { reexec.Register(role, obey) }

// obey is the main function of a server.
func obey(argument string) (status int) {
	var o order
	if err := json.Unmarshal([]byte(argument), &o); err != nil {
		fmt.Println(err)
		return 2
	}
	skewed := clock.NewSkewed(nil)
	skewed.StepWall(-o.Behind)
	log := slog.New(&teller{waitAt: o.WaitAt, resumed: func() { skewed.Step(o.Skip) }})
	err := o.settle(context.Background(), skewed, log)
	switch {
	case err == nil:
		fmt.Println("is done")
		return 0
	case errors.Is(err, fence.ErrStale):
		fmt.Println("is refused:", err)
	default:
		fmt.Println("fails:", err)
	}
	return 1
}

// settle does the day, as a program would that uses package batch.
func (o order) settle(ctx context.Context, c clock.Clock, log *slog.Logger) error {
	pool, err := sandbox.Connect(ctx, o.DSN, o.Schema)
	if err != nil {
		return err
	}
	defer pool.Close()
	locks, err := redlock.Open(o.Masters, &redlock.Options{
		Fencing:     true,
		Owner:       o.Name,
		Clock:       c,
		NodeTimeout: o.NodeTimeout,
	})
	if err != nil {
		return err
	}
	defer locks.Shutdown(ctx) //nolint:errcheck // nothing is held any more
	job := &batch.Job{Locks: locks, DB: pool, TTL: o.TTL, Attempts: 5, Chunk: o.Chunk, Log: log}
	if o.Unaware {
		job.DB = unaware{pool}
	}
	if !o.Again {
		return job.Run(ctx, o.Day)
	}
	r, err := batch.Find(ctx, pool, o.Day)
	if err != nil {
		return err
	}
	return job.Rerun(ctx, o.Day, r.Version)
}

// A teller is a slog.Handler that prints a line for each record. At one of them it stops,
// and with it all who have something to log, until there is a line to read.
type teller struct {
	resumed func() // called after the wait

	mu     sync.Mutex
	waitAt string // guarded by mu
}

// Enabled implements slog.Handler.
func (*teller) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (t *teller) Handle(_ context.Context, r slog.Record) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	line := []string{r.Message}
	r.Attrs(func(a slog.Attr) bool {
		line = append(line, a.String())
		return true
	})
	fmt.Println(strings.Join(line, " "))
	if r.Message != t.waitAt {
		return nil
	}
	t.waitAt = ""
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	t.resumed()
	return err
}

// WithAttrs implements slog.Handler; nobody here uses it.
func (t *teller) WithAttrs([]slog.Attr) slog.Handler { return t }

// WithGroup implements slog.Handler; nobody here uses it.
func (t *teller) WithGroup(string) slog.Handler { return t }

// An unaware database carries out what it is given though the context has ended. It
// stands for the worst moment in which a process can be stopped: it has just seen that it
// holds the lock, and nothing keeps its write from being sent.
type unaware struct{ batch.DB }

// Begin implements batch.DB.
func (u unaware) Begin(ctx context.Context) (pgx.Tx, error) {
	tx, err := u.DB.Begin(context.WithoutCancel(ctx))
	return unawareTx{tx}, err
}

type unawareTx struct{ pgx.Tx }

func (t unawareTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return t.Tx.Exec(context.WithoutCancel(ctx), sql, args...)
}

func (t unawareTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return t.Tx.Query(context.WithoutCancel(ctx), sql, args...)
}

func (t unawareTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return t.Tx.QueryRow(context.WithoutCancel(ctx), sql, args...)
}

func (t unawareTx) Commit(ctx context.Context) error { return t.Tx.Commit(context.WithoutCancel(ctx)) }

func (t unawareTx) Rollback(ctx context.Context) error {
	return t.Tx.Rollback(context.WithoutCancel(ctx))
}
