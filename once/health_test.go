package once_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

func TestHealthFollowsAJobThroughASuccessADeadlineAndAFailure(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(&redlock.Options{KeyPrefix: "app:"}, nil)
		check := func(ok bool, state once.State, problem string) {
			c.Helper()
			h, err := job.Health(c.Context(), 3*time.Hour)
			require.NoError(c, err)
			assert.Equal(c, once.Health{Name: "settle", Prefix: "app:", OK: ok, Problem: problem, Status: h.Status}, h)
			assert.Equal(c, state, h.Status.State)
		}

		check(false, once.StateDue, "no recent run with a period is on record; check the name, the prefix, the schedule and the scheduler")
		require.NoError(c, job.Do(c.Context(), c.succeed))
		check(true, once.StateDone, "")

		time.Sleep(day + 3*time.Hour)
		check(true, once.StateDone, "")
		time.Sleep(time.Second)
		check(false, once.StateDue, "period 2000-01-02 is not done 3h after its start")

		require.Error(c, job.Do(c.Context(), fail))
		check(false, once.StateFailed, "period 2000-01-02 has failed")
		require.NoError(c, job.Do(c.Context(), c.succeed))
		check(true, once.StateDone, "")
	})
}

func TestAJobIsFailingDuringEveryRetryButTheFirst(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, nil)
		for attempt, want := range []once.Health{
			{OK: true},
			{OK: true, Status: once.Status{Reason: "returned an error"}},
			{Problem: "period 2000-01-01 has failed 2 times, and is running again", Status: once.Status{Reason: "returned an error"}},
		} {
			err := job.Do(c.Context(), func(ctx context.Context, _ once.Period, _ *redlock.Lock) error {
				h, err := job.Health(ctx, 0)
				require.NoError(c, err)
				assert.Equal(c, want.OK, h.OK)
				assert.Equal(c, want.Problem, h.Problem)
				assert.Equal(c, want.Status.Reason, h.Status.Reason)
				assert.Equal(c, attempt+1, h.Status.Attempts)
				return errJob
			})
			require.ErrorIs(c, err, errJob)
		}

		require.NoError(c, job.Do(c.Context(), c.succeed))
		assert.Empty(c, c.history(nil)[0].Reason)
	})
}

func TestAPeriodIsRunningIfOnlyItsLockHasSurvivedADataLoss(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(&redlock.Options{Owner: "web"}, nil)
		err := job.Do(c.Context(), c.after(func() {
			time.Sleep(time.Second)
			c.restartInTurn()

			h, err := job.Health(c.Context(), 0)
			require.NoError(c, err)
			assert.True(c, h.OK)
			assert.Equal(c, once.Status{Period: job.PeriodAt(time.Now()), State: once.StateRunning, Owner: "web"}, h.Status)
		}))
		require.NoError(c, err)
	})
}

func TestALostLockIsTheCauseOfTheFailureThatFollows(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, nil)
		err := job.Do(c.Context(), func(ctx context.Context, _ once.Period, _ *redlock.Lock) error {
			c.remove("settle")
			<-ctx.Done()
			return ctx.Err()
		})
		require.ErrorIs(c, err, redlock.ErrLost)
		assert.Equal(c, "lost lock", c.history(nil)[0].Reason)
	})
}

func TestHealthIsUnknownOnlyWithoutAQuorum(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(&redlock.Options{KeyPrefix: "app:"}, nil)
		require.NoError(c, job.Do(c.Context(), c.succeed))

		c.nodes[0].Hang()
		h, err := job.Health(c.Context(), 0)
		require.NoError(c, err)
		assert.True(c, h.OK)

		c.nodes[1].Down()
		h, err = job.Health(c.Context(), 0)
		require.ErrorIs(c, err, redlock.ErrNoQuorum)
		assert.Equal(c, once.Health{Name: "settle", Prefix: "app:", Problem: h.Problem, Status: once.Status{State: once.StateUnknown}}, h)
		assert.Contains(c, h.Problem, "no quorum")
	})
}

func TestHealthRejectsANegativeDeadlineAndAClosedClient(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, client := c.host(nil, nil)
		_, err := job.Health(c.Context(), -time.Hour)
		assert.ErrorIs(c, err, redlock.ErrInvalid)

		require.NoError(c, client.Close())
		_, err = job.Health(c.Context(), time.Hour)
		assert.ErrorIs(c, err, redlock.ErrClosed)
	})
}

// This is the recipe "Finish a run during a deploy" of the manual.
func TestAJobThatUsesItsLocksContextFinishesUnlessTheGracePeriodEnds(t *testing.T) {
	const length = 2 * time.Minute // several TTLs
	for grace, finishes := range map[time.Duration]bool{length + time.Second: true, length / 2: false} {
		simulate(t, func(c *cluster) {
			var took time.Duration
			settle := func(ctx context.Context, p once.Period, lock *redlock.Lock) error {
				work, stop := lock.Context(context.WithoutCancel(ctx))
				defer stop()
				context.AfterFunc(ctx, func() { time.AfterFunc(grace, stop) })
				ctx = work

				began := time.Now()
				defer func() { took = time.Since(began) }()
				select {
				case <-time.After(length):
					return c.succeed(ctx, p, lock)
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			running, terminate := context.WithCancel(c.Context())
			job, _ := c.host(nil, nil)
			result := make(chan error)
			go func() { result <- job.Do(running, settle) }()
			synctest.Wait()

			terminate()
			assert.Equal(c, finishes, <-result == nil)
			assert.Equal(c, min(length, grace), took)
			assert.Equal(c, finishes, c.isDoneToday())

			other, _ := c.host(nil, nil)
			require.NoError(c, other.Do(c.Context(), c.succeed, redlock.WaitAtMost(time.Second)), "the lock is released")
			assert.Len(c, c.runs, 1)
		})
	}
}
