package once_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

const (
	todaysRecord  = "settle#done:2000-01-01"
	todaysAttempt = "settle#try:2000-01-01"
)

func (c *cluster) flush() {
	for _, n := range c.nodes {
		n.Forget()
	}
}

func (c *cluster) restartInTurn() {
	for _, n := range c.nodes {
		n.Restart()
		time.Sleep(time.Second)
	}
}

// remove deletes a key from every node, as "redlock unlock" does with a record.
func (c *cluster) remove(key string) {
	for _, n := range c.nodes {
		n.Delete(key)
	}
}

// loop ticks every minute, as the manual does.
func (c *cluster) loop(ctx context.Context) {
	job, _ := c.host(nil, nil)
	go func() {
		for ctx.Err() == nil {
			_ = job.Do(ctx, c.succeed, redlock.WaitAtMost(time.Hour)) // the test counts the runs
			select {
			case <-time.After(time.Minute):
			case <-ctx.Done():
			}
		}
	}()
}

func TestTheManualsLoopRunsOnceAlthoughAllNodesLoseTheirData(t *testing.T) {
	for name, lose := range map[string]func(*cluster){"flush": (*cluster).flush, "restart": (*cluster).restartInTurn} {
		for _, size := range []struct{ hosts, nodes int }{{hosts: 1, nodes: 1}, {hosts: 3, nodes: 3}} {
			simulate(t, func(c *cluster) {
				c.nodes = c.nodes[:size.nodes]
				for range size.hosts {
					c.loop(c.Context())
					time.Sleep(7 * time.Second)
				}
				for range 60 {
					lose(c)
					time.Sleep(2*time.Minute + 1100*time.Millisecond) // the next loss falls elsewhere between the ticks
				}

				synctest.Wait()
				assert.Equal(c, []string{"2000-01-01"}, c.runs, "%s, %+v", name, size)
			})
		}
	}
}

func TestAJobRestoresItsSuccessWhereverAFlushInterruptsATick(t *testing.T) {
	const roundTrip = 10 * time.Millisecond
	for delay := time.Millisecond; delay < 3*roundTrip; delay += roundTrip / 2 {
		simulate(t, func(c *cluster) {
			job, _ := c.host(nil, nil)
			require.NoError(c, job.Do(c.Context(), c.succeed))
			for _, n := range c.nodes {
				n.Slow(roundTrip)
			}

			time.AfterFunc(delay, c.flush)
			for range 2 {
				require.NoError(c, job.Do(c.Context(), fail), "a flush after %v", delay)
				time.Sleep(time.Minute)
			}
			assert.True(c, c.isDoneToday(), "a flush after %v", delay)
		})
	}
}

func TestAJobDoesNotRestoreARecordThatUnlockHasDeleted(t *testing.T) {
	for name, before := range map[string]func(*cluster){
		"nothing":         func(*cluster) {},
		"a flush":         (*cluster).flush,
		"a lost attempt":  func(c *cluster) { c.remove(todaysAttempt) },
		"two empty nodes": func(c *cluster) { c.nodes[1].Forget(); c.nodes[2].Forget() },
	} {
		simulate(t, func(c *cluster) {
			job, _ := c.host(nil, nil)
			require.NoError(c, job.Do(c.Context(), c.succeed))
			before(c)
			require.NoError(c, job.Do(c.Context(), fail), name)

			c.remove(todaysRecord)
			c.nodes[0].Restart()
			require.ErrorIs(c, job.Do(c.Context(), fail), errJob, "after %s and an unlock", name)
			c.flush()
			require.ErrorIs(c, job.Do(c.Context(), fail), errJob, "after %s, an unlock and a flush", name)
		})
	}
}

func TestAReaderDoesNotRepairADeleteInProgress(t *testing.T) {
	const roundTrip = 10 * time.Millisecond
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, nil)
		require.NoError(c, job.Skip(c.Context(), "today", "holiday"))
		for _, n := range c.nodes {
			n.Slow(roundTrip)
		}

		c.nodes[0].Delete(todaysRecord)
		time.AfterFunc(roundTrip*3/4, func() { c.remove(todaysRecord) })
		require.NoError(c, job.Do(c.Context(), fail), "the first read finds the skip")
		require.ErrorIs(c, job.Do(c.Context(), fail), errJob)
	})
}

func TestAJobRestoresNeitherASkipNorAFailure(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, &once.Options{MaxAttempts: 1})
		require.NoError(c, job.Skip(c.Context(), "today", "holiday"))
		require.NoError(c, job.Do(c.Context(), fail))

		c.flush()
		require.ErrorIs(c, job.Do(c.Context(), fail), errJob)
		require.ErrorIs(c, job.Do(c.Context(), fail), once.ErrRecordedFailure)

		c.flush()
		require.ErrorIs(c, job.Do(c.Context(), fail), errJob)
	})
}

func TestCallsForOtherPeriodsLeaveTheMemoryOfTheCurrentPeriodAlone(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, nil)
		require.NoError(c, job.Do(c.Context(), c.succeed))
		require.NoError(c, job.DoFor(c.Context(), "yesterday", c.succeed))
		for range 2 {
			require.NoError(c, job.Skip(c.Context(), "tomorrow", "holiday"))
		}

		c.flush()
		done, err := job.Done(c.Context(), "today")
		require.NoError(c, err)
		assert.True(c, done)
		assert.True(c, c.isDoneToday(), "other hosts find the record too")
	})
}

func TestHealthKeepsARecordAndASkipThroughARollingRestart(t *testing.T) {
	simulate(t, func(c *cluster) {
		job, _ := c.host(nil, nil)
		require.NoError(c, job.Do(c.Context(), c.succeed))
		require.NoError(c, job.Skip(c.Context(), "tomorrow", "holiday"))

		monitor, _ := c.host(nil, nil)
		for _, n := range c.nodes {
			n.Restart()
			time.Sleep(30 * time.Second)
			h, err := monitor.Health(c.Context(), 0)
			require.NoError(c, err)
			assert.True(c, h.OK)
		}

		assert.Equal(c, 1, c.history(nil)[0].Attempts)
		for range 2 {
			newHost, _ := c.host(nil, nil)
			require.NoError(c, newHost.Do(c.Context(), fail))
			time.Sleep(day)
		}
	})
}

func TestEachRestoredRecordIsLogged(t *testing.T) {
	simulate(t, func(c *cluster) {
		var log bytes.Buffer
		logger := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		job, _ := c.host(&redlock.Options{Trace: redlock.LogTrace(logger)}, nil)
		assertRestored := func(name string, copies int) {
			c.Helper()
			synctest.Wait()
			assert.Equal(c, copies, strings.Count(log.String(), "lock="+name+" "), &log)
		}

		require.NoError(c, job.Do(c.Context(), c.succeed))
		assertRestored(todaysRecord, 0)

		c.nodes[1].Forget()
		_, err := job.Health(c.Context(), 0)
		require.NoError(c, err)
		assertRestored(todaysRecord, 1)
		assertRestored(todaysAttempt, 1)
		assert.Contains(c, log.String(), `level=WARN msg="record restored" node=`+c.nodes[1].String())

		c.flush()
		require.NoError(c, job.Do(c.Context(), fail))
		assertRestored(todaysRecord, 1+len(c.nodes))
	})
}
