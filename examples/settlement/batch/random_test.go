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

// The test kills 200 servers at random points, and disconnects or pauses others. The tables must
// end up the same as after a single run without faults on the same payments.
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

// Removing any one guard from the SQL statements must make the random fault test fail.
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

// errDiffers means that the result differs from that of a single run without faults.
var errDiffers = errors.New("not as after one run")

// A simulation settles one day with a series of servers, each of which gets a random fault.
type simulation struct {
	*sandbox.Sandbox
	random        *rand.Rand
	edit          func(string) string
	token         int64     // the latest fencing token
	pausedServers []*server // servers with a pause fault that have not been resumed
}

// A server is a goroutine that settles the day, unless a fault stops it.
type server struct {
	db    *faultyDB
	ended chan struct{}
	err   error // valid after the channel above is closed
}

// simulateDay injects random faults into the servers of one day, and compares the result with a run
// without faults. The edit function is applied to every SQL statement of those servers.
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
	sim.resumePaused(len(sim.pausedServers)) // these servers try to write after the final run
	if err != nil {
		return fmt.Errorf("%w: %w", errDiffers, err)
	}
	return sim.compare(ctx)
}

// correctPayment changes a random payment. It claims a new fencing token in the same transaction,
// so that the database rejects the writes of any server that has read the old payments.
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

// start starts a server with a new fencing token and a random fault.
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

// version returns the run's version if the day is registered, which makes Settle rerun the day.
// Otherwise it returns 0.
func (sim *simulation) version(ctx context.Context) (int64, error) {
	r, err := batch.Find(ctx, sim, day)
	if errors.Is(err, pgx.ErrNoRows) || err == nil && r.State != batch.Registered {
		return 0, nil
	}
	return r.Version, err
}

// wait waits until the server has exited or is paused, and reports whether its fault was injected.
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

// resumePaused resumes the first n paused servers and waits for them to exit.
func (sim *simulation) resumePaused(n int) {
	for _, s := range sim.pausedServers[:n] {
		close(s.db.resumed)
	}
	for _, s := range sim.pausedServers[:n] {
		<-s.ended
	}
	sim.pausedServers = sim.pausedServers[n:]
}

// finish settles the day without a fault.
func (sim *simulation) finish(ctx context.Context) error {
	version, err := sim.version(ctx)
	if err != nil {
		return err
	}
	sim.token++
	db := &faultyDB{DB: sim.Sandbox, edit: sim.edit}
	return sim.job(db).Settle(ctx, day, version, sim.token)
}

// compare returns errDiffers if the tables differ from those of a single run without faults.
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
