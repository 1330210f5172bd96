package health

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"
	_ "time/tzdata" // Windows has no time zone database

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/jobs/history"
	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/internal/quote"
)

// A situation is a job's last three periods at one instant.
type situation struct {
	Rule
	periods [3]history.Entry // newest first; the State is "" if the period was never due
}

func (s situation) entries() []history.Entry {
	return slices.DeleteFunc(slices.Clone(s.periods[:]), func(e history.Entry) bool { return e.State == "" })
}

// entry returns the period i periods ago, or the zero Entry if it was never due.
func (s situation) entry(i int) history.Entry {
	if s.periods[i].State == "" {
		return history.Entry{}
	}
	return s.periods[i]
}

func (s situation) String() string {
	return fmt.Sprintf("%v at %v, -within %v: %+v", s.Calendar.Length, s.Now, s.Within, s.periods)
}

// deadlineIndex returns how many periods ago the deadline period is.
func (s situation) deadlineIndex() int {
	if s.Within == 0 {
		return 1
	}
	return slices.IndexFunc(s.periods[:], func(e history.Entry) bool { return s.Now.Sub(e.Period.Start) > s.Within })
}

// documentedHealth follows the text of "redlock status -h".
func (s situation) documentedHealth() Health {
	deadline := s.deadlineIndex()
	if s.periods[0].State == "" {
		deadline = max(deadline, 1)
	}
	previous := s.periods[1]
	if s.Within == 0 && previous.State == history.Running && s.Now.Sub(previous.Started) < s.Calendar.Length.Shortest() {
		deadline = 2
	}
	for _, e := range s.periods[:deadline+1] {
		switch e.State {
		case history.Done, history.Skipped:
			return OK
		case history.Failed, history.Interrupted:
			return Failing
		case history.Unknown:
			return Unknown
		}
	}
	if s.periods[deadline].State == "" && !s.entry(0).New {
		return OK
	}
	return Failing
}

// releasedVerdict is the rule of the release ed338729.
func (s situation) releasedVerdict() Verdict {
	current, previous := s.entry(0), s.entry(1)
	switch {
	case current.State == history.Done, current.State == history.Skipped:
		return Verdict{Health: OK, Entry: current}
	case current.State == history.Unknown:
		return periodVerdict(Unknown, current)
	case isFailure(current):
		return periodVerdict(Failing, current)
	case isFailure(previous):
		return periodVerdict(Failing, previous)
	case current.State == "":
		return Verdict{Health: OK}
	case s.Within > 0 && s.Now.Sub(current.Period.Start) > s.Within:
		return Verdict{Failing, current, fmt.Sprintf("period %s is not done %v after its start", current.Period.ID, quote.Duration(s.Within))}
	case previous.State == history.Unknown:
		return periodVerdict(Unknown, previous)
	case current.New:
		return Verdict{Failing, current, NeverRan}
	case current.State == history.Due:
		return Verdict{Health: OK, Entry: cmp.Or(previous, current)}
	default:
		return Verdict{Health: OK, Entry: current}
	}
}

// The intended differences from the released rule.
const (
	stillHangs   = "the run of the previous period hangs"
	lateRun      = "the previous period is still running, so the period before it decides"
	longWithin   = "-within is longer than the period"
	hiddenOutage = "the current period was never due, and the previous period cannot be read"
)

// reasonForChange returns why the health may differ from that of the released rule, or "".
func (s situation) reasonForChange(got Health) string {
	switch {
	case s.deadlineIndex() > 1:
		return longWithin
	case s.isRunningLate(s.periods[1]) && got != OK:
		return lateRun
	case s.periods[1].State == history.Running && got == Failing:
		return stillHangs
	case s.periods[0].State == "" && s.periods[1].State == history.Unknown && got == Unknown:
		return hiddenOutage
	default:
		return ""
	}
}

// rules returns rules with -within absent, shorter and longer than the period. Their instants lie at
// the edges of periods that have an unusual length, or that follow such a period.
func rules(t *testing.T) (all []Rule) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	for length, ids := range map[period.Length][]string{
		period.Hour:  {"2026-10-25T01:00:00Z"},
		period.Day:   {"2026-03-29", "2026-03-30", "2026-10-25", "2026-10-26"}, // March 29 has 23 hours, and October 25 has 25
		period.Month: {"2026-02", "2026-03", "2026-04"},
	} {
		c := period.Calendar{Length: length, Zone: berlin}
		eighth := length.Shortest() / 8
		for _, id := range ids {
			p, err := c.Named(id)
			require.NoError(t, err)
			for _, now := range []time.Time{p.Start, p.Start.Add(eighth), p.Start.Add(eighth + time.Second), p.End.Add(-time.Second)} {
				for _, within := range []time.Duration{0, eighth, 8 * eighth, 10 * eighth} {
					all = append(all, Rule{c, now, within})
				}
			}
		}
	}
	return all
}

// situations returns every combination of states for the last three periods.
func situations(r Rule) (all []situation) {
	const neverDue history.State = ""
	common := []history.State{neverDue, history.Running, history.Done, history.Skipped, history.Failed, history.Interrupted, history.Unknown}
	s := situation{Rule: r}
	p := r.current()
	for i := range s.periods {
		s.periods[i] = history.Entry{Period: p, Started: p.Start}
		p = r.Calendar.Before(p)
	}
	for _, s.periods[0].State = range append(common, history.Due) {
		for _, s.periods[1].State = range append(common, history.Missed) {
			for _, s.periods[2].State = range append(common, history.Missed) {
				all = append(all, s)
				if s.periods[1].State == history.Running {
					startedLate := s
					startedLate.periods[1].Started = s.periods[1].Period.End.Add(-time.Second)
					all = append(all, startedLate)
				}
				if s.periods[0].State == history.Due && s.periods[1].State == neverDue && s.periods[2].State == neverDue {
					hasNeverRun := s
					hasNeverRun.periods[0].New = true
					all = append(all, hasNeverRun)
				}
			}
		}
	}
	return all
}

func TestTheHealthRuleDiffersFromTheReleasedRuleOnlyWhereIntended(t *testing.T) {
	t.Parallel()
	cases, changes := 0, map[string]int{}
	for _, r := range rules(t) {
		all := situations(r)
		require.Equal(t, max(all[0].deadlineIndex()+1, 2), r.periods(), all[0])
		for _, s := range all {
			cases++
			got, released := r.judge(s.entries()), s.releasedVerdict()
			if want := s.documentedHealth(); got.Health != want || (got.Problem == "") != (want == OK) {
				t.Fatalf("got %+v, want %s for %v", got, want, s)
			}
			if got == released {
				continue
			}
			reason := s.reasonForChange(got.Health)
			if got.Health == released.Health || reason == "" {
				t.Fatalf("got %+v, but the released rule gives %+v for %v", got, released, s)
			}
			changes[reason]++
		}
	}
	require.Len(t, changes, 4)
	t.Logf("%d cases, with these changes: %v", cases, changes)
}

func TestAVeryLongWithinReadsOnlyThePeriodsThatCanHaveRecords(t *testing.T) {
	t.Parallel()
	daily := period.Calendar{Length: period.Day, Zone: time.UTC}
	require.Equal(t, 101, Rule{daily, noon, 200 * 365 * 24 * time.Hour}.periods())
}
