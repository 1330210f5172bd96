package batch_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/quorumlock/redlock/examples/settlement/batch"
)

// A kind of strike is what happens to a server in the middle of its work.
type kind int

const (
	killed          kind = iota + 1 // nothing that it was about to send arrives
	disconnected                    // a connection breaks before a statement
	commitReplyLost                 // a connection breaks after a commit
	paused                          // it stands still before a transaction, and goes on when others have worked
)

// faults are drawn from these, and from the calls that they can hit in a whole run, about.
var faults = []struct {
	kind  kind
	calls int
}{{killed, 60}, {killed, 60}, {killed, 60}, {paused, 14}, {paused, 14}, {disconnected, 60}, {commitReplyLost, 14}}

var errKilled = errors.New("killed")

// A server's database, which strikes once: at a call that is chosen by its number among
// those that the strike can hit.
type faultyDB struct {
	batch.DB
	edit func(sql string) string // changes statements on their way
	kind kind
	kill context.CancelCauseFunc // ends the server

	mu       sync.Mutex
	calls    int           // until the strike; guarded by mu
	injected chan struct{} // closed by the strike
	resumed  chan struct{} // closed when a server that stands still may go on
}

// faults reports whether this call is the one that a strike of one of the kinds hits.
func (s *faultyDB) triggers(of ...kind) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range of {
		if s.kind != k {
			continue
		}
		s.calls--
		if s.calls == 0 {
			close(s.injected)
			return true
		}
	}
	return false
}

// isPaused reports whether the server stands still.
func (s *faultyDB) isPaused() bool {
	select {
	case <-s.injected:
		return s.kind == paused
	default:
		return false
	}
}

func (s *faultyDB) Begin(ctx context.Context) (pgx.Tx, error) {
	if s.triggers(paused) || s.isPaused() {
		<-s.resumed
	}
	tx, err := s.DB.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return &faultyTx{tx, s}, nil
}

type faultyTx struct {
	pgx.Tx
	db *faultyDB
}

// before is called with each statement.
func (t *faultyTx) before() {
	if !t.db.triggers(killed, disconnected) {
		return
	}
	if t.db.kind == killed {
		t.db.kill(errKilled)
		return
	}
	_ = t.Conn().Close(context.Background())
}

func (t *faultyTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	t.before()
	return t.Tx.Exec(ctx, t.db.edit(sql), args...)
}

func (t *faultyTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	t.before()
	return t.Tx.Query(ctx, t.db.edit(sql), args...)
}

func (t *faultyTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	t.before()
	return t.Tx.QueryRow(ctx, t.db.edit(sql), args...)
}

func (t *faultyTx) Commit(ctx context.Context) error {
	t.before()
	err := t.Tx.Commit(ctx)
	if err == nil && t.db.triggers(commitReplyLost) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// newFaultyDB returns a database that strikes at a random moment, or after the end.
func newFaultyDB(db batch.DB, edit func(string) string, random *rand.Rand, kill context.CancelCauseFunc) *faultyDB {
	s := faults[random.IntN(len(faults))]
	return &faultyDB{
		DB: db, edit: edit, kind: s.kind, kill: kill, calls: 1 + random.IntN(s.calls),
		injected: make(chan struct{}), resumed: make(chan struct{}),
	}
}

// without returns what removes a guard from a statement, and leaves others alone.
func without(statement, guard, instead string) func(sql string) string {
	if !strings.Contains(statement, guard) {
		panic("there is no " + guard + " in " + statement)
	}
	return func(sql string) string {
		if sql == statement {
			return strings.Replace(sql, guard, instead, 1)
		}
		return sql
	}
}
