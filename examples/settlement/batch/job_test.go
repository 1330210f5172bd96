package batch_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/examples/settlement/batch"
	"github.com/quorumlock/redlock/examples/settlement/sandbox"
	"github.com/quorumlock/redlock/fence"
	"github.com/quorumlock/redlock/redlocktest"
)

// newJob returns a job with its own schema and nodes.
func newJob(t *testing.T) (*batch.Job, *sandbox.Sandbox) {
	t.Helper()
	s, err := sandbox.New(t.Context(), database(t), newSchema(), sandbox.Size{Days: []string{day}, Merchants: 7, Payments: 40})
	require.NoError(t, err)
	t.Cleanup(s.Remove)
	locks := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{Fencing: true, NodeTimeout: time.Minute})
	return &batch.Job{Locks: locks, DB: s, TTL: time.Minute, Attempts: 2, Chunk: 2, Log: slog.New(slog.DiscardHandler)}, s
}

func exec(t *testing.T, s *sandbox.Sandbox, sql string) {
	t.Helper()
	_, err := s.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func requireRun(t *testing.T, s *sandbox.Sandbox, state batch.State, attempt int64) batch.Run {
	t.Helper()
	r, err := batch.Find(t.Context(), s, day)
	require.NoError(t, err)
	require.Equal(t, state, r.State)
	require.Equal(t, attempt, r.Attempt)
	return r
}

func TestAFailingDayIsRetriedFromTheFailedStepAndThenAbandoned(t *testing.T) {
	for _, c := range []struct {
		name       string
		fault, fix string
		state      batch.State
	}{
		{
			"registering",
			"ALTER TABLE settlement_daily ADD CONSTRAINT fault CHECK (amount < 0)",
			"ALTER TABLE settlement_daily DROP CONSTRAINT fault",
			batch.FailedRegistering,
		},
		{
			"deleting",
			`INSERT INTO settlement_daily VALUES ('` + day + `', 1, 0, 0, 1);
CREATE TABLE fault AS SELECT day, merchant FROM settlement_daily;
ALTER TABLE fault ADD FOREIGN KEY (day, merchant) REFERENCES settlement_daily`,
			"DROP TABLE fault",
			batch.FailedDeleting,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			job, s := newJob(t)
			exec(t, s, c.fault)
			for attempt := range job.Attempts {
				require.ErrorContains(t, job.Run(t.Context(), day), "fault")
				requireRun(t, s, c.state, attempt+1)
			}
			for range 2 {
				require.ErrorIs(t, job.Run(t.Context(), day), batch.ErrAbandoned)
			}
			var why string
			require.NoError(t, s.QueryRow(t.Context(), "SELECT error FROM batch_run").Scan(&why))
			require.Contains(t, why, "fault")
			exec(t, s, c.fix)
			require.ErrorIs(t, job.Run(t.Context(), day), batch.ErrAbandoned)

			r := requireRun(t, s, batch.Abandoned, job.Attempts)
			require.NoError(t, job.Rerun(t.Context(), day, r.Version))
			requireRun(t, s, batch.Registered, 1)
			result, err := s.Result(t.Context())
			require.NoError(t, err)
			require.Equal(t, int64(7), result.Rows)
			require.Equal(t, result.Amount, result.Owed)
		})
	}
}

func TestOnlyOneOfTwoConcurrentRerunsSucceeds(t *testing.T) {
	t.Parallel()
	job, s := newJob(t)
	require.NoError(t, job.Run(t.Context(), day))
	before, err := s.Result(t.Context())
	require.NoError(t, err)
	r := requireRun(t, s, batch.Registered, 1)

	errs := make(chan error, 2)
	for range 2 {
		go func() { errs <- job.Rerun(t.Context(), day, r.Version) }()
	}
	first, second := <-errs, <-errs
	if first != nil {
		first, second = second, first
	}
	require.NoError(t, first)
	require.ErrorIs(t, second, batch.ErrMoved)
	after, err := s.Result(t.Context())
	require.NoError(t, err)
	require.Equal(t, before, after)
}

// The work is blocked on a table lock, so only the heartbeat can detect the newer holder.
func TestARejectedHeartbeatCancelsTheWorkAndTheRetryHasANewerToken(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	job, s := newJob(t)
	refused := make(chan struct{})
	job.TTL = 30 * time.Second // the first heartbeat is due after a third of this
	job.Log = slog.New(warningHandler{slog.DiscardHandler, refused})

	busy, err := s.Begin(ctx)
	require.NoError(t, err)
	defer busy.Rollback(context.WithoutCancel(ctx)) //nolint:errcheck // may already be rolled back
	_, err = busy.Exec(ctx, "SET idle_in_transaction_session_timeout = 0; LOCK TABLE payment")
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- job.Run(ctx, day) }()
	require.Eventually(t, func() bool {
		r, err := batch.Find(ctx, s, day)
		return err == nil && r.State == batch.Registering
	}, time.Minute, 10*time.Millisecond)

	newer := time.Now().Add(time.Hour).UnixMicro()
	require.NoError(t, job.Claimed(ctx, day, newer, func(pgx.Tx) error { return nil }))
	select {
	case <-refused:
	case err := <-done:
		t.Fatal("the work has ended: ", err)
	}
	require.NoError(t, busy.Rollback(ctx))
	require.NoError(t, <-done)
	requireRun(t, s, batch.Registered, 2)
	require.ErrorIs(t, job.Claimed(ctx, day, newer, func(pgx.Tx) error { return nil }), fence.ErrStale)
}

// warningHandler is a slog.Handler that closes a channel at the first warning.
type warningHandler struct {
	slog.Handler
	at chan struct{}
}

func (warningHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (w warningHandler) Handle(context.Context, slog.Record) error {
	close(w.at)
	return nil
}
