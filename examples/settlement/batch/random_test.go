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
	deathsOfDay = 10
	daysAtOnce  = 6
)

// 200 servers are killed at random moments, and others cut off from the database, or stopped.
// What they leave is what a single server would have made of the same payments.
func TestAnyNumberOfDeathsLeavesTheResultOfOneRun(t *testing.T) {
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
			if err := play(ctx, dsn, seed, func(sql string) string { return sql }); err != nil {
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
				err = play(t.Context(), dsn, seed, edit)
			}
			require.ErrorIs(t, err, errDiffers)
			t.Log(err)
		})
	}
}

// errDiffers: the result is not that of a single run.
var errDiffers = errors.New("not as after one run")

// A game is a day on which servers are struck.
type game struct {
	*sandbox.Sandbox
	random *rand.Rand
	edit   func(string) string
	token  int64     // the latest
	late   []*server // those that stand still
}

// A server works on the day until it is done, or struck.
type server struct {
	db    *striking
	ended chan struct{}
	err   error // after ended
}

// play strikes servers at random moments, and compares the result.
func play(ctx context.Context, dsn string, seed uint64, edit func(string) string) error {
	s, err := sandbox.New(ctx, dsn, newSchema(), sandbox.Size{Days: []string{day}, Merchants: 7, Payments: 40})
	if err != nil {
		return err
	}
	defer s.Remove()
	g := &game{Sandbox: s, random: rand.New(rand.NewPCG(seed, 0)), edit: edit}
	defer func() { g.release(len(g.late)) }()
	for deaths := 0; deaths < deathsOfDay; {
		if err := g.correct(ctx); err != nil {
			return err
		}
		s, err := g.start(ctx)
		if err != nil {
			return err
		}
		if g.random.IntN(8) == 0 {
			g.release(len(g.late))
		}
		switch struck := s.wait(); {
		case struck && s.db.kind == killed:
			deaths++
		case !struck && s.err != nil:
			return fmt.Errorf("%w: a server without a fault: %w", errDiffers, s.err)
		}
	}
	if err := g.correct(ctx); err != nil {
		return err
	}
	err = g.finish(ctx)
	g.release(len(g.late)) // these are later than everybody
	if err != nil {
		return fmt.Errorf("%w: %w", errDiffers, err)
	}
	return g.compare(ctx)
}

// correct changes a payment, as a program that knows the rules: it claims, so that no
// server that has read the old payments can register them any more.
func (g *game) correct(ctx context.Context) error {
	g.token++
	return g.job(g.Sandbox).Claimed(ctx, day, g.token, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "UPDATE payment SET amount = amount + $1, merchant = $2 WHERE id = $3",
			1+g.random.IntN(1000), 1+g.random.IntN(6), 1+g.random.IntN(40))
		return err
	})
}

func (g *game) job(db batch.DB) *batch.Job {
	return &batch.Job{DB: db, Attempts: 1000, Chunk: 2, Log: slog.New(slog.DiscardHandler)}
}

// start starts a server with a new fence.
func (g *game) start(ctx context.Context) (*server, error) {
	version, err := g.version(ctx)
	if err != nil {
		return nil, err
	}
	ctx, kill := context.WithCancelCause(ctx)
	s := &server{db: newStriking(g.Sandbox, g.edit, g.random, kill), ended: make(chan struct{})}
	g.token++
	token := g.token
	go func() {
		defer close(s.ended)
		defer kill(nil)
		s.err = g.job(s.db).Settle(ctx, day, version, token)
	}()
	if s.db.kind == stopped {
		g.late = append(g.late, s)
	}
	return s, nil
}

// version returns that of the run if it is registered: then the day is done again.
func (g *game) version(ctx context.Context) (int64, error) {
	r, err := batch.Find(ctx, g, day)
	if errors.Is(err, pgx.ErrNoRows) || err == nil && r.State != batch.Registered {
		return 0, nil
	}
	return r.Version, err
}

// wait returns when the server has ended or stands still, and whether it was struck.
func (s *server) wait() bool {
	if s.db.kind == stopped {
		select {
		case <-s.db.struck:
		case <-s.ended:
		}
	} else {
		<-s.ended
	}
	select {
	case <-s.db.struck:
		return true
	default:
		return false
	}
}

// release lets some of those go on that stand still, and waits for their end.
func (g *game) release(n int) {
	for _, s := range g.late[:n] {
		close(s.db.released)
	}
	for _, s := range g.late[:n] {
		<-s.ended
	}
	g.late = g.late[n:]
}

// finish does the day without a strike.
func (g *game) finish(ctx context.Context) error {
	version, err := g.version(ctx)
	if err != nil {
		return err
	}
	g.token++
	db := &striking{DB: g.Sandbox, edit: g.edit}
	return g.job(db).Settle(ctx, day, version, g.token)
}

// compare returns an error if the tables are not as after one run.
func (g *game) compare(ctx context.Context) error {
	serial, err := g.Copy(ctx)
	if err != nil {
		return err
	}
	defer serial.Remove()
	if err := g.job(serial).Settle(ctx, day, 0, 1); err != nil {
		return err
	}
	want, err := serial.Result(ctx)
	if err != nil {
		return err
	}
	got, err := g.Result(ctx)
	if err == nil && got != want {
		return fmt.Errorf("%w: %v, want %v", errDiffers, got, want)
	}
	return err
}
