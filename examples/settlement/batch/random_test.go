package batch_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/examples/settlement/batch"
	"github.com/quorumlock/redlock/examples/settlement/sandbox"
)

const (
	day         = "2026-06-30"
	killsPerDay = 10
	daysAtOnce  = 6
)

// 200 servers are killed at random moments, and others cut off from the database, or stopped.
// What they leave is what a single server would have made of the same payments.
func TestRandomFaultsLeaveTheSameResultAsOneRunWithoutFaults(t *testing.T) {
	t.Parallel()
	days := 20
	if testing.Short() {
		days = 3
	}
	dsn := database(t)
	group, ctx := errgroup.WithContext(t.Context())
	group.SetLimit(daysAtOnce)
	for seed := range uint64(days) {
		group.Go(func() error {
			if err := simulateDay(ctx, dsn, seed, func(sql string) string { return sql }); err != nil {
				return fmt.Errorf("seed %d: %w", seed, err)
			}
			return nil
		})
	}
	require.NoError(t, group.Wait())
}

// Without any one of its guards the job fails the test above.
func TestEveryGuardIsNeeded(t *testing.T) {
	t.Parallel()
	// The first seed usually exposes every missing guard, but that depends on the scheduler.
	const first, atMost = 10, 200
	guards := map[string]func(string) string{
		"fence of a claim": without(batch.ClaimStatement, "WHERE f.fence <= EXCLUDED.fence", ""),
		"fence of a row":   without(batch.RegisterStatement, "WHERE s.fence <= EXCLUDED.fence", ""),
		"state of a run":   without(batch.MoveStatement, "AND state = $2 AND version = $3", "AND $2 <> '' AND $3 > 0"),
		"upsert": without(batch.RegisterStatement, `ON CONFLICT (day, merchant) DO UPDATE
SET payments = EXCLUDED.payments, amount = EXCLUDED.amount, fence = EXCLUDED.fence
WHERE s.fence <= EXCLUDED.fence`, ""),
	}
	for name, edit := range guards {
		t.Run(name, func(t *testing.T) {
			dsn := database(t)
			var err error
			for seed := uint64(first); err == nil && seed < first+atMost; seed++ {
				err = simulateDay(t.Context(), dsn, seed, edit)
			}
			require.ErrorIs(t, err, errDiffers)
			t.Log(err)
		})
	}
}

// errDiffers: the result is not that of a single run.
var errDiffers = errors.New("not as after one run")

// A simulation is a day on which servers are struck.
type simulation struct {
	*sandbox.Sandbox
	random        *rand.Rand
	edit          func(string) string
	token         int64     // the latest
	pausedServers []*server // those that stand still
}

// A server works on the day until it is done, or struck.
type server struct {
	db    *faultyDB
	ended chan struct{}
	err   error // after ended
}

// simulateDay strikes servers at random moments, and compares the result.
func simulateDay(ctx context.Context, dsn string, seed uint64, edit func(string) string) error {
	s, err := sandbox.New(ctx, dsn, newSchema(), sandbox.Size{Days: []string{day}, Merchants: 7, Payments: 40})
	if err != nil {
		return err
	}
	defer s.Remove()
	sim := &simulation{Sandbox: s, random: rand.New(rand.NewPCG(seed, 0)), edit: edit}
	defer func() { sim.resumePaused(len(sim.pausedServers)) }()
	for kills := 0; kills < killsPerDay; {
		if err := sim.correctPayment(ctx); err != nil {
			return err
		}
		s, err := sim.start(ctx)
		if err != nil {
			return err
		}
		if sim.random.IntN(8) == 0 {
			sim.resumePaused(len(sim.pausedServers))
		}
		switch injected := s.wait(); {
		case injected && s.db.kind == killed:
			kills++
		case !injected && s.err != nil:
			return fmt.Errorf("%w: a server without a fault: %w", errDiffers, s.err)
		}
	}
	if err := sim.correctPayment(ctx); err != nil {
		return err
	}
	err = sim.finish(ctx)
	sim.resumePaused(len(sim.pausedServers)) // these are later than everybody
	if err != nil {
		return fmt.Errorf("%w: %w", errDiffers, err)
	}
	return sim.compare(ctx)
}

// correctPayment changes a payment, as a program that knows the rules: it claims, so that no
// server that has read the old payments can register them any more.
func (sim *simulation) correctPayment(ctx context.Context) error {
	sim.token++
	return sim.job(sim.Sandbox).Claimed(ctx, day, sim.token, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "UPDATE payment SET amount = amount + $1, merchant = $2 WHERE id = $3",
			1+sim.random.IntN(1000), 1+sim.random.IntN(6), 1+sim.random.IntN(40))
		return err
	})
}

func (sim *simulation) job(db batch.DB) *batch.Job {
	return &batch.Job{DB: db, Attempts: 1000, Chunk: 2, Log: slog.New(slog.DiscardHandler)}
}

// start starts a server with a new fence.
func (sim *simulation) start(ctx context.Context) (*server, error) {
	version, err := sim.version(ctx)
	if err != nil {
		return nil, err
	}
	ctx, kill := context.WithCancelCause(ctx)
	s := &server{db: newFaultyDB(sim.Sandbox, sim.edit, sim.random, kill), ended: make(chan struct{})}
	sim.token++
	token := sim.token
	go func() {
		defer close(s.ended)
		defer kill(nil)
		s.err = sim.job(s.db).Settle(ctx, day, version, token)
	}()
	if s.db.kind == paused {
		sim.pausedServers = append(sim.pausedServers, s)
	}
	return s, nil
}

// version returns that of the run if it is registered: then the day is done again.
func (sim *simulation) version(ctx context.Context) (int64, error) {
	r, err := batch.Find(ctx, sim, day)
	if errors.Is(err, pgx.ErrNoRows) || err == nil && r.State != batch.Registered {
		return 0, nil
	}
	return r.Version, err
}

// wait returns when the server has ended or stands still, and whether it was struck.
func (s *server) wait() bool {
	if s.db.kind == paused {
		select {
		case <-s.db.injected:
		case <-s.ended:
		}
	} else {
		<-s.ended
	}
	select {
	case <-s.db.injected:
		return true
	default:
		return false
	}
}

// resumePaused lets some of those go on that stand still, and waits for their end.
func (sim *simulation) resumePaused(n int) {
	for _, s := range sim.pausedServers[:n] {
		close(s.db.resumed)
	}
	for _, s := range sim.pausedServers[:n] {
		<-s.ended
	}
	sim.pausedServers = sim.pausedServers[n:]
}

// finish does the day without a strike.
func (sim *simulation) finish(ctx context.Context) error {
	version, err := sim.version(ctx)
	if err != nil {
		return err
	}
	sim.token++
	db := &faultyDB{DB: sim.Sandbox, edit: sim.edit}
	return sim.job(db).Settle(ctx, day, version, sim.token)
}

// compare returns an error if the tables are not as after one run.
func (sim *simulation) compare(ctx context.Context) error {
	serial, err := sim.Copy(ctx)
	if err != nil {
		return err
	}
	defer serial.Remove()
	if err := sim.job(serial).Settle(ctx, day, 0, 1); err != nil {
		return err
	}
	want, err := serial.Result(ctx)
	if err != nil {
		return err
	}
	got, err := sim.Result(ctx)
	if err == nil && got != want {
		return fmt.Errorf("%w: %v, want %v", errDiffers, got, want)
	}
	return err
}
