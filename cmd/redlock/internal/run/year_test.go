//go:build unix

package run

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/testkit/sampling"
	"github.com/quorumlock/redlock/once"
)

// cronTime returns when cron starts a job that is due at 02:30 in Berlin on a day of 2026.
func cronTime(berlin *time.Location, day int) time.Time {
	due := time.Date(2026, time.January, day, 2, 30, 0, 0, berlin)
	switch due.Format(time.DateOnly) {
	case "2026-03-29": // the clock jumps from 02:00 to 03:00
		return time.Date(2026, time.March, 29, 1, 0, 0, 0, time.UTC).In(berlin)
	case "2026-10-25": // 02:30 occurs twice; cron uses the first
		return time.Date(2026, time.October, 25, 0, 30, 0, 0, time.UTC).In(berlin)
	default:
		return due
	}
}

// A tick is one firing of a host's timer.
type tick struct {
	at       time.Time
	fromGo   bool   // the host uses the Go package "once" instead of the command
	attempts []fate // the scheduler makes the next attempt if the status is not 0
}

// randomDay returns the ticks of three hosts for the day from start to end. Usually they fire
// within 5 s of the start. On some days all are late, or so late that the job overruns.
func randomDay(random *rand.Rand, start, end time.Time) []tick {
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	kind, ticks := random.IntN(20), make([]tick, 3)
	for i := range ticks {
		t, last := &ticks[i], fate{takes: upTo(30 * time.Second)}
		t.fromGo = i == 0
		switch {
		case kind == 0:
			t.at, last.takes = end.Add(-2*time.Minute), 3*time.Minute
			t.attempts = []fate{last}
			continue
		case kind <= 2 || random.IntN(10) == 0:
			t.at = start.Add(upTo(22 * time.Hour))
		default:
			t.at = start.Add(upTo(10*time.Second) - 5*time.Second)
		}
		for len(t.attempts) < 3 && random.IntN(4) == 0 {
			t.attempts = append(t.attempts, fate{takes: upTo(30 * time.Second), crashes: random.IntN(4) > 0, fails: true})
		}
		t.attempts = append(t.attempts, last)
	}
	return ticks
}

func TestADailyJobOnThreeHostsSucceedsOncePerDayForAYear(t *testing.T) {
	sampling.SkipIfQuick(t)
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	const flags = "-period day -tz Europe/Berlin -offset 02:30 -ttl 30s -wait 12h"
	simulate(t, func(c *cluster) {
		var crashes atomic.Int64
		attempt := func(tick tick, f fate) exit.Code {
			if tick.fromGo {
				return exit.CodeOf(c.fromGo(&once.Options{Zone: berlin, Offset: 150 * time.Minute}, f))
			}
			return c.once(flags, f).status
		}
		host := func(date string, tick tick) {
			sleepUntil(tick.at)
			for _, f := range tick.attempts {
				switch attempt(tick, f) {
				case exit.OK:
					assert.Contains(t, c.periods(), date, "status 0 means that the day is done")
					return
				case killed:
					crashes.Add(1)
				}
				time.Sleep(10 * time.Second)
			}
			t.Errorf("%s: the last attempt failed", date)
		}
		random := rand.New(rand.NewPCG(2026, 1))
		var hosts sync.WaitGroup
		var dates []string
		for day := 1; day <= 365; day++ {
			start := cronTime(berlin, day)
			date := start.Format(time.DateOnly)
			dates = append(dates, date)
			ticks := randomDay(random, start, cronTime(berlin, day+1))
			if date == "2026-10-25" { // some schedulers fire again in the repeated hour
				ticks = append(ticks, tick{at: start.Add(time.Hour), attempts: []fate{{}}})
			}
			for _, tick := range ticks {
				hosts.Go(func() { host(date, tick) })
			}
		}
		hosts.Wait()

		require.Equal(t, dates, slices.Sorted(slices.Values(c.periods())))
		late := 0
		for _, s := range c.successes {
			delay := s.started.Sub(cronTime(berlin, 1+slices.Index(dates, s.period)))
			assert.GreaterOrEqual(t, delay, time.Duration(0), "%s started early", s.period)
			if delay > time.Hour {
				late++
			}
		}
		assert.Greater(t, crashes.Load(), int64(40))
		assert.Greater(t, late, 30)
		t.Logf("%d successes, %d of them over an hour late; %d crashes", len(c.successes), late, crashes.Load())
	})
}
