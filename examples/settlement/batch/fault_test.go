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

// A kind is a type of fault that interrupts a server's work.
type kind int

const (
	killed          kind = iota + 1 // the server's context is cancelled before a statement
	disconnected                    // the connection is closed before a statement
	commitReplyLost                 // a commit succeeds, but returns a connection error
	paused                          // the server blocks before a transaction until it is resumed
)

// faults lists the faults to choose from; repeated entries are more likely. The field "calls" is
// roughly the number of calls in a complete run at which that kind of fault can be injected.
var faults = []struct {
	kind  kind
	calls int
}{{killed, 60}, {killed, 60}, {killed, 60}, {paused, 14}, {paused, 14}, {disconnected, 60}, {commitReplyLost, 14}}

var errKilled = errors.New("killed")

// A faultyDB wraps a server's database and injects one fault, after a given number of the calls to
// which that kind of fault applies.
type faultyDB struct {
	batch.DB
	edit func(sql string) string // rewrites each statement before it is sent
	kind kind
	kill context.CancelCauseFunc // cancels the server's context

	mu       sync.Mutex
	calls    int           // calls left until the fault; guarded by mu
	injected chan struct{} // closed when the fault is injected
	resumed  chan struct{} // closed to resume a paused server
}

// triggers counts a call to which the given kinds of fault apply, and reports whether the fault
// must be injected at this call.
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

// isPaused reports whether a pause fault has been injected.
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

// before runs before each statement, and kills or disconnects the server if its fault is due.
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

// newFaultyDB returns a database with a random fault at a random call. The run may finish before
// that call.
func newFaultyDB(db batch.DB, edit func(string) string, random *rand.Rand, kill context.CancelCauseFunc) *faultyDB {
	s := faults[random.IntN(len(faults))]
	return &faultyDB{
		DB: db, edit: edit, kind: s.kind, kill: kill, calls: 1 + random.IntN(s.calls),
		injected: make(chan struct{}), resumed: make(chan struct{}),
	}
}

// without returns an edit function that replaces a guard clause in the given statement with other
// SQL, and leaves other statements unchanged.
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
