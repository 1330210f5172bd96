//go:build unix

package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// A situation is a scenario in which one host runs the daily job on January 2, 2026.
type situation struct {
	at       string           // the time of the call; the default is 02:00:00
	before   func(c *cluster) // is called a minute before the call
	during   func(c *cluster) // is called while its job runs
	backfill string
	skipHeld bool
	guard    string // "loss" or "restart", for 5 minutes
	fails    bool
	limit    int    // the attempt limit, or 0
	hourly   bool   // the job is hourly instead of daily
	since    string // the value of -since, as a time on January 2

	want   exit.Code     // the expected exit status; a Go error is converted to a status
	ran    string        // the period that this host starts, or ""
	took   time.Duration // the expected duration of the call; the test allows up to 2 s more
	saying string        // a substring of the error or log
}

// In every situation, the host waits for at most this long.
const situationWait = 2 * time.Minute

// holdFor runs the job on another host in the background.
func holdFor(d time.Duration, flags string, fails bool) func(*cluster) {
	return func(c *cluster) { c.start(time.Now(), "-period day "+flags, fate{takes: d, fails: fails}) }
}

func steps(all ...func(*cluster)) func(*cluster) {
	return func(c *cluster) {
		for _, step := range all {
			step(c)
		}
	}
}

func finished(c *cluster) { c.once("-period day", fate{}) }

// killedWith runs the job on another host, which dies during the job.
func killedWith(flags string) func(*cluster) {
	return func(c *cluster) { c.once("-period day -ttl 30s "+flags, fate{crashes: true}) }
}

func failed(c *cluster) { c.once("-period day", fate{fails: true}) }

func skipped(c *cluster) {
	job, err := once.New(redlocktest.NewClient(c.t, c.nodes, nil), "settle", once.Day, nil)
	require.NoError(c.t, err)
	require.NoError(c.t, job.Skip(c.t.Context(), "today", "holiday"))
}

// unrecorded runs the job on another host. The nodes refuse its record, but store its attempt.
func unrecorded(c *cluster) {
	const name = "settle#done:2026-01-02"
	r := c.once("-period day", fate{before: func() {
		for _, n := range c.nodes {
			n.Set(name, "not a record", time.Second)
		}
	}})
	require.Equal(c.t, exit.NotRecorded, r.status, r.said)
}

// down stops the given number of nodes for d.
func down(count int, d time.Duration) func(*cluster) {
	return func(c *cluster) {
		for _, n := range c.nodes[:count] {
			n.Down()
			time.AfterFunc(d, n.Up)
		}
	}
}

// restartedWithData restarts all nodes, which triggers the restart guard, but keeps today's record.
func restartedWithData(c *cluster) {
	const name = "settle#done:2026-01-02"
	for _, n := range c.nodes {
		value, left, _ := n.Get(name)
		n.Restart()
		n.Set(name, value, left)
	}
}

// recordedOn stores another host's record for today on the given number of nodes.
func recordedOn(count int) func(*cluster) {
	return func(c *cluster) {
		for _, n := range c.nodes[:count] {
			n.Set("settle#done:2026-01-02", strings.Repeat("0", 40)+"/done other [period 2026-01-02] 2026-01-02T01:00:00Z", time.Hour)
		}
	}
}

// outageAfterVote starts an outage of length d just after the lock is acquired, so that the read of
// the record under the lock fails.
func outageAfterVote(d time.Duration) func(*cluster) {
	return func(c *cluster) {
		for _, n := range c.nodes {
			n.Slow(10 * time.Millisecond)
		}
		time.AfterFunc(time.Minute+15*time.Millisecond, func() { // after the first read and the SET
			for _, n := range c.nodes {
				n.Answer(errors.New("LOADING"))
				time.AfterFunc(d, func() { n.Answer(nil) })
			}
		})
	}
}

var situations = func() map[string]situation {
	const today, yesterday = "2026-01-02", "2026-01-01"
	const minute = time.Minute
	backfilling := func(d time.Duration) func(*cluster) { return holdFor(d, "-for "+yesterday, false) }
	return map[string]situation{
		"due":                {ran: today},
		"the job fails":      {fails: true, ran: today, want: 1},
		"done":               {before: finished},
		"one copy is left":   {before: recordedOn(1)},
		"done by -keep":      {before: func(c *cluster) { c.once("-keep 1h", fate{}) }},
		"recorded as failed": {before: holdFor(0, "-keep-failed", true), want: exit.RecordedFailure},

		"skipped":                  {before: skipped},
		"succeeded without record": {before: unrecorded},

		"below the attempt limit":          {before: failed, limit: 2, ran: today},
		"the last attempt fails":           {before: failed, limit: 2, fails: true, ran: today, want: 1},
		"at the attempt limit":             {before: steps(failed, failed), limit: 2, want: exit.RecordedFailure},
		"another host's limit":             {before: holdFor(0, "-max-attempts 1", true), want: exit.RecordedFailure},
		"the last attempt fails meanwhile": {before: holdFor(2*minute, "-max-attempts 1", true), limit: 1, took: minute, want: exit.RecordedFailure},
		"killed, without a limit":          {before: killedWith("-keep-failed"), ran: today},
		"killed in the only attempt":       {before: killedWith("-keep-failed -max-attempts 1"), limit: 1, want: exit.RecordedFailure},

		"installed during the period":    {at: "15:00:00", since: "15:00:00"},
		"installed at its start":         {since: "00:00:00", ran: today},
		"a backfill before installation": {since: "00:00:00", backfill: yesterday, ran: yesterday},
		"changed from hourly to daily":   {before: func(c *cluster) { c.once("-period hour", fate{}) }, since: "02:00:00"},

		"done, and a backfill holds the lock": {before: steps(finished, backfilling(time.Hour))},
		"done, and the nodes are young":       {before: steps(finished, restartedWithData), guard: "restart"},
		"done, and the loss guard would wait": {before: steps(finished, down(1, time.Hour)), guard: "loss"},

		"a shorter period has the same ID": {before: func(c *cluster) { c.once("-period 5m", fate{}) }, at: "02:02:00", hourly: true, want: exit.Usage, saying: "two names"},

		"the holder succeeds":       {before: holdFor(2*minute, "", false), took: minute},
		"the holder fails":          {before: holdFor(2*minute, "", true), took: minute, ran: today},
		"the holder hangs":          {before: holdFor(time.Hour, "", false), took: situationWait, want: exit.Held},
		"the holder is skipped":     {before: holdFor(2*minute, "", false), skipHeld: true, want: exit.Held},
		"a backfill is not skipped": {before: backfilling(2 * minute), skipHeld: true, took: minute, ran: today},
		"a backfill takes too long": {before: backfilling(time.Hour), skipHeld: true, took: situationWait, want: exit.Held},

		"a short outage":                {before: down(2, 2*minute), took: minute, ran: today},
		"a long outage":                 {before: down(2, time.Hour), took: situationWait, want: exit.NoQuorum},
		"a short outage under the lock": {before: outageAfterVote(minute), took: minute, ran: today},
		"a long outage under the lock":  {before: outageAfterVote(time.Hour), took: situationWait, want: exit.NoQuorum},
		"a delay beyond the wait limit": {before: down(1, time.Hour), guard: "loss", took: lossDelay, ran: today},

		"an outage prevents the record": {during: down(2, time.Hour), ran: today, took: 296 * time.Second, want: exit.NotRecorded},
		"recorded by another host":      {during: recordedOn(3), ran: today, want: exit.Lost, saying: "ran twice"},
		"recorded on one node":          {during: recordedOn(1), ran: today, want: exit.Lost, saying: "ran twice"},

		"yesterday":                     {backfill: "yesterday", ran: yesterday},
		"yesterday, just before 24:00":  {backfill: "yesterday", at: "23:59:45", took: 15 * time.Second, ran: today},
		"previous, just before 24:00":   {backfill: "previous", at: "23:59:45", took: 15 * time.Second, ran: today},
		"an ID, just before 24:00":      {backfill: yesterday, at: "23:59:45", ran: yesterday},
		"a period that has not started": {backfill: "2026-01-03", want: exit.Usage, saying: "has not started"},
		"older than records are kept":   {backfill: "2025-01-01", ran: "2025-01-01"},
	}
}()

func (s situation) fate(c *cluster) fate {
	f := fate{fails: s.fails}
	if s.during != nil {
		f.before = func() { s.during(c) }
	}
	return f
}

func (s situation) inCommand(c *cluster) result {
	flags := fmt.Sprintf("-period day -wait %v -skip-held=%t -max-attempts %d", situationWait, s.skipHeld, s.limit)
	if s.hourly {
		flags = strings.Replace(flags, "day", "hour", 1)
	}
	if s.since != "" {
		flags += " -since 2026-01-02T" + s.since
	}
	if s.backfill != "" {
		flags += " -for " + s.backfill
	}
	if s.guard != "" {
		flags += " -" + s.guard + "-guard 5m"
	}
	return c.once(flags, s.fate(c))
}

func (s situation) inGo(c *cluster) (r result) {
	guards := map[string]time.Duration{s.guard: 5 * time.Minute}
	client := redlocktest.NewClient(c.t, c.nodes, &redlock.Options{LossGuard: guards["loss"], RestartGuard: guards["restart"]})
	length, opts := once.Day, &once.Options{TTL: 5 * time.Minute, MaxAttempts: s.limit}
	if s.hourly {
		length = once.Hour
	}
	if s.since != "" {
		opts.Since = january(2, s.since)
	}
	job, err := once.New(client, "settle", length, opts)
	require.NoError(c.t, err)
	work := func(_ context.Context, p once.Period, _ *redlock.Lock) error {
		r.ran = true
		return c.job(client, p.ID, s.fate(c))
	}
	options := func(o *redlock.Options) { o.WaitLimit, o.SkipHeld = situationWait, s.skipHeld }
	if s.backfill != "" {
		err = job.DoFor(c.t.Context(), s.backfill, work, options)
	} else {
		err = job.Do(c.t.Context(), work, options)
	}
	r.status, r.said = exit.CodeOf(err), fmt.Sprint(err)
	switch {
	case errors.Is(err, once.ErrRecordedFailure):
		r.status = exit.RecordedFailure
	case errors.Is(err, once.ErrNotRecorded):
		r.status = exit.NotRecorded
	case strings.Contains(r.said, "ran twice"):
		r.status = exit.Lost
	}
	return r
}

func TestGoAndTheCommandDecideAlike(t *testing.T) {
	for name, s := range situations {
		for host, call := range map[string]func(*cluster) result{"Go": s.inGo, "command": s.inCommand} {
			t.Run(name+"/"+host, func(t *testing.T) {
				simulate(t, func(c *cluster) {
					began := january(2, cmp.Or(s.at, "02:00:00"))
					if sleepUntil(began.Add(-time.Minute)); s.before != nil {
						s.before(c)
					}
					sleepUntil(began)
					r := call(c)
					assert.Equal(c.t, s.want, r.status, r.said)
					assert.Contains(c.t, r.said, s.saying)
					assert.WithinRange(c.t, time.Now(), began.Add(s.took), began.Add(s.took+2*time.Second))
					assert.Equal(c.t, s.ran != "", r.ran)
					if periods := c.periods(); r.ran && !s.fails {
						assert.Equal(c.t, s.ran, periods[len(periods)-1])
					}
					time.Sleep(2 * time.Hour) // let the other hosts finish
				})
			})
		}
	}
}
