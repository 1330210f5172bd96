//go:build unix

package run

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestALateRunDoesNotSuppressTheNextPeriod(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.EqualValues(t, 1, c.at(january(1, "02:00:00"), "-period day", fate{fails: true}).status)
		assert.Equal(t, result{ran: true}, c.at(january(1, "09:00:00"), "-period day", fate{}))
		assert.False(t, c.at(january(1, "23:59:00"), "-period day", fate{}).ran)
		assert.Equal(t, result{ran: true}, c.at(january(2, "02:00:00"), "-period day", fate{}))
		assert.Equal(t, []string{"2026-01-01", "2026-01-02"}, c.periods())
	})
}

func TestTimersOnEitherSideOfABoundaryRunTheSamePeriod(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.True(t, c.at(january(1, "23:59:56"), "-period day", fate{}).ran)
		assert.False(t, c.at(january(2, "00:00:04"), "-period day", fate{}).ran)
		assert.True(t, c.at(january(3, "23:59:56"), "-period day -skew 0", fate{}).ran)
		assert.Equal(t, []string{"2026-01-02", "2026-01-03"}, c.periods())
		assert.WithinDuration(t, january(2, "00:00:00"), c.successes[0].started, 0)
	})
}

func TestTheNextPeriodWaitsForAJobThatOverruns(t *testing.T) {
	for flags, wantRun := range map[string]bool{
		"": true, "-skip-held -wait 2h": true, "-wait forever -skip-held": true,
		"-wait 10m": false, "-wait 0 -held-exit 0": false,
	} {
		simulate(t, func(c *cluster) {
			first := c.start(january(1, "23:00:00"), "-period day", fate{takes: 80 * time.Minute})
			same := c.at(january(1, "23:30:00"), "-period day", fate{})
			assert.Equal(t, exit.Held, same.status, "the holder is running this period")

			next := c.at(january(2, "00:00:00"), "-period day "+flags, fate{})
			assert.Equal(t, result{ran: true}, <-first)
			assert.Equal(t, wantRun, next.ran, flags)
			if !wantRun {
				assert.Equal(t, exit.Held, next.status, flags)
				assert.Contains(t, next.said, "retry with -for 2026-01-02")
			}
		})
	}
}

func TestBackfillRunsOnlyThePeriodsThatAreNotDone(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.at(january(1, "02:00:00"), "-period day", fate{})
		sleepUntil(january(31, "02:00:00"))
		assert.False(t, c.once("-period day -for 2026-01-01", fate{}).ran)
		assert.Equal(t, result{ran: true}, c.once("-period day -for 2026-01-02", fate{}))
		assert.Equal(t, result{ran: true}, c.once("-period day", fate{}))

		backfill := c.start(january(31, "03:00:00"), "-period day -for 2025-01-01", fate{takes: time.Hour})
		assert.Equal(t, exit.OK, c.at(january(31, "03:10:00"), "-period day", fate{}).status)
		assert.Empty(t, backfill, "a period that is done does not wait for the lock")
		assert.Contains(t, (<-backfill).said, "older than records are kept")

		assert.Contains(t, c.once("-period day -for 2026-02-01", fate{}).said, "has not started")
		assert.Equal(t, []string{"2026-01-01", "2026-01-02", "2026-01-31", "2025-01-01"}, c.periods())
	})
}

func TestHostsCanSwitchFromKeepToPeriodOneAtATime(t *testing.T) {
	const old, both = "-keep 20h", "-keep 20h -period day"
	simulate(t, func(c *cluster) {
		assert.True(t, c.at(january(1, "02:00:00"), old, fate{}).ran)
		switched := c.at(january(1, "02:00:05"), both, fate{})
		assert.False(t, switched.ran)
		assert.Contains(t, switched.said, "counting a run with -keep")
		assert.Equal(t, result{}, c.at(january(1, "23:00:00"), "-period day", fate{}), "the -keep record has expired")

		assert.True(t, c.at(january(2, "09:00:00"), both, fate{}).ran)
		assert.False(t, c.at(january(2, "09:00:05"), old, fate{}).ran)

		assert.True(t, c.at(january(3, "02:00:00"), old, fate{}).ran, "the late run of day 2 does not suppress day 3")

		assert.True(t, c.at(january(4, "09:00:00"), old, fate{}).ran)
		assert.True(t, c.at(january(5, "02:00:00"), both, fate{}).ran, "nor does that of day 4 suppress day 5")
	})
}

func TestARecordedFailureIsNeverASilentSuccess(t *testing.T) {
	for _, test := range []struct {
		first, second string
		want          exit.Code
	}{
		{"-period day -keep-failed", "-period day -keep-failed", exit.RecordedFailure},
		{"-keep 1h -keep-failed", "-keep 1h", exit.RecordedFailure},
		{"-keep 1h -keep-failed", "-keep 1h -keep-failed", exit.OK},
	} {
		simulate(t, func(c *cluster) {
			assert.EqualValues(t, 1, c.once(test.first, fate{fails: true}).status)
			r := c.once(test.second, fate{})
			assert.False(t, r.ran)
			assert.Equal(t, test.want, r.status, test)
			assert.Contains(t, r.said, "has failed before")
		})
	}
}

func TestTheRecordIsRetriedThroughAnOutage(t *testing.T) {
	for outage, want := range map[time.Duration]exit.Code{time.Minute: exit.OK, time.Hour: exit.NotRecorded} {
		simulate(t, func(c *cluster) {
			recovered := time.Now().Add(outage)
			r := c.once("-period day", fate{before: func() {
				for _, n := range c.nodes {
					n.Down()
					time.AfterFunc(outage, n.Up)
				}
			}})
			assert.Equal(t, want, r.status, r.said)
			assert.Equal(t, want != exit.OK, c.at(recovered.Add(time.Hour), "-period day", fate{}).ran)
		})
	}
}

func TestHeldExitZeroDoesNotApplyWhenNobodyHoldsTheLock(t *testing.T) {
	simulate(t, func(c *cluster) {
		for i, n := range c.nodes {
			n.Set("settle", strings.Repeat("abc"[i:i+1], 40)+"/contender", time.Hour)
		}
		r := c.once("-keep 1h -held-exit 0", fate{})
		assert.Equal(t, exit.Held, r.status)
		assert.Contains(t, r.said, "the job did not run")
	})
}

func TestAJobThatOutlastsKeepIsReported(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.Contains(t, c.once("-keep 1h", fate{takes: 2 * time.Hour}).said, "ran longer than -keep")
	})
}

func TestALeftoverKeyBesideAFailedNodeIsNeverASuccessfulSkip(t *testing.T) {
	for flags, want := range map[string]exit.Code{
		"":                    exit.Held,
		"-skip-held":          exit.Held,
		"-wait 5s":            exit.Held,
		"-wait 5s -skip-held": exit.NoQuorum,
		"-wait 2m -skip-held": 0,
	} {
		simulate(t, func(c *cluster) {
			c.nodes[0].Set("settle", strings.Repeat("0", 40)+"/gone", time.Minute)
			c.nodes[1].Down()
			r := c.once("-keep 1h -held-exit 0 "+flags, fate{})
			assert.Equal(t, want, r.status, "%s: %s", flags, r.said)
			assert.Equal(t, want == 0, r.ran, flags)
		})
	}
}

func TestTheWinnerRetriesReadingItsRecord(t *testing.T) {
	for outage, want := range map[time.Duration]exit.Code{time.Second: exit.OK, time.Minute: exit.NoQuorum} {
		simulate(t, func(c *cluster) {
			c.nodes[2].Down()
			c.nodes[1].Slow(10 * time.Millisecond)
			go func() {
				for c.nodes[0].Len() == 0 { // wait until node 0 has granted the lock
					time.Sleep(time.Millisecond)
				}
				c.nodes[0].Slow(time.Second)
			}()
			time.AfterFunc(outage, func() { c.nodes[0].Slow(0) })
			r := c.once("-period day", fate{})
			assert.Equal(t, want, r.status, r.said)
			assert.Equal(t, want == exit.OK, r.ran)
		})
	}
}

func TestPackageOnceAndTheCommandUnderstandEachOther(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.NoError(t, c.fromGo(nil, fate{before: func() {
			assert.Equal(t, result{}, c.once("-period day -held-exit 0", fate{}), "the holder is running this period")
		}}))

		c.at(january(2, "02:00:00"), "-period day -keep-failed", fate{fails: true})
		assert.ErrorIs(t, c.fromGo(nil, fate{}), once.ErrRecordedFailure)

		c.at(january(3, "02:00:00"), "-keep 1h", fate{})
		assert.NoError(t, c.fromGo(nil, fate{fails: true}))
		sleepUntil(january(3, "12:00:00"))
		assert.NoError(t, c.fromGo(nil, fate{fails: true}), "the -keep record was copied")

		assert.False(t, c.at(january(4, "02:00:00"), "-period @daily -for yesterday", fate{}).ran)
	})
}

func TestALateCopyOfAKeepRecordDoesNotSuppressTheNextRun(t *testing.T) {
	simulate(t, func(c *cluster) {
		const flags = "-keep 23h"
		assert.True(t, c.at(january(1, "02:00:00"), flags, fate{before: c.nodes[2].Hang}).ran)
		sleepUntil(january(1, "08:00:00"))
		c.nodes[2].Resume()
		_, left, _ := c.nodes[2].Get("settle#done")
		assert.Equal(t, 23*time.Hour, left)

		assert.False(t, c.at(january(2, "00:59:00"), flags, fate{}).ran)
		c.nodes[0].Down()
		assert.Equal(t, result{ran: true}, c.at(january(2, "02:00:00"), flags, fate{}), "the new record replaces the late copy")
		c.nodes[0].Up()
		c.nodes[1].Down()
		assert.Equal(t, result{}, c.at(january(2, "03:00:00"), flags, fate{}))
	})
}

func TestAKeepRecordSuppressesNoOtherPeriod(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.True(t, c.at(january(2, "02:00:00"), "-keep 1h", fate{}).ran)
		assert.True(t, c.once("-period day -for yesterday", fate{}).ran)

		assert.True(t, c.at(january(3, "23:00:00"), "-period day -keep 20h -skew 5m", fate{}).ran)
		assert.False(t, c.at(january(3, "23:54:59"), "-keep 20h", fate{}).ran)
		assert.True(t, c.at(january(3, "23:55:01"), "-keep 20h", fate{}).ran, "its timer may have fired early")
	})
}

func TestOnlyADelayThatLeadsToTheRunCountsTowardKeep(t *testing.T) {
	simulate(t, func(c *cluster) {
		down(1, 20*time.Minute)(c)
		time.AfterFunc(time.Minute, c.nodes[1].Down)
		time.AfterFunc(20*time.Minute, c.nodes[1].Up)
		assert.True(t, c.once("-keep 10m -loss-guard 5m -wait forever", fate{}).ran)
		assert.False(t, c.once("-keep 10m", fate{}).ran)
	})
}

func TestAHostThatLosesTheLockBeforeItsJobWaitsAgain(t *testing.T) {
	simulate(t, func(c *cluster) {
		outageAfterVote(10 * time.Minute)(c)
		r := c.at(january(1, "00:01:00"), "-period day -wait 2h", fate{})
		assert.Zero(t, r.status)
		assert.True(t, r.ran)
		assert.Regexp(t, "^.*"+outageBegins+".*LOADING.*\n.*"+outageEnds+".*\n$", r.said)
	})
}

func TestAStepInheritsOnlyAPeriodOfItsOwnCalendar(t *testing.T) {
	for _, test := range []struct{ id, start, want string }{
		{"2026-01-01", "2026-01-01T00:00:00Z", "2026-01-01"},
		{"2026-01-01T23:00:00Z", "2026-01-01T23:00:00Z", "2026-01-02"}, // the enclosing job is hourly
		{"2025-12-31", "2025-12-31T00:00:00Z", "2026-01-02"},           // the enclosing period is two days long
	} {
		t.Setenv(periodVariable, test.id)
		t.Setenv(startVariable, test.start)
		t.Setenv(endVariable, "2026-01-02T00:00:00Z")
		simulate(t, func(c *cluster) {
			c.at(january(2, "00:10:00"), "-period day", fate{})
			assert.Equal(t, []string{test.want}, c.periods(), test.id)
		})
	}
}

func TestARerunOutvotesAFailureThatAnUnlockHasMissed(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.once("-period day -keep-failed", fate{fails: true})
		c.nodes[2].Down()
		c.nodes[0].Delete("settle#done:2026-01-01")
		c.nodes[1].Delete("settle#done:2026-01-01")
		assert.Equal(t, result{ran: true}, c.once("-period day", fate{before: func() {
			c.nodes[2].Up()
			down(2, time.Second)(c)
		}}))
		assert.Equal(t, result{}, c.once("-period day", fate{}))
	})
}

func TestLookingUpAPeriodDoesNotRecordIt(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.once("-keep 1h -keep-failed", fate{fails: true})
		job, err := once.New(redlocktest.NewClient(c.t, c.nodes, nil), "settle", once.Day, nil)
		require.NoError(t, err)
		done, err := job.Done(c.t.Context(), "today")
		require.NoError(t, err)
		assert.False(t, done)
		assert.True(t, c.at(january(1, "05:00:00"), "-period day", fate{}).ran)
	})
}

func TestARecordThatExpiresDuringAnOutageDoesNotRepeatTheJob(t *testing.T) {
	simulate(t, func(c *cluster) {
		assert.True(t, c.once("-period minute", fate{}).ran)
		sleepUntil(january(1, "01:30:00"))
		down(3, 20*time.Minute)(c)
		r := c.once("-period minute -for 2026-01-01T00:00:00Z -wait forever", fate{})
		assert.False(t, r.ran)
		assert.Equal(t, exit.NoQuorum, r.status)
		assert.Contains(t, r.said, "may have expired during the wait")
	})
}

func TestHeldExitZeroDoesNotRelyOnAHolderThatLeftAfterTheLastPoll(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(january(2, "02:00:00"), "-period day", fate{takes: 2 * time.Minute, fails: true})
		backfill := c.start(january(2, "02:00:10"), "-period day -for previous -wait 1h", fate{takes: time.Hour})
		r := c.at(january(2, "02:01:00"), "-period day -wait 60.01s -held-exit 0", fate{})
		assert.Equal(t, exit.Held, r.status)
		assert.Contains(t, r.said, "retry with -for 2026-01-02")
		<-backfill
	})
}
