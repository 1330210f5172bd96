package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/jobs/history"
	"github.com/quorumlock/redlock/internal/jobs/period"
)

var noon = time.Date(2026, time.June, 30, 12, 0, 0, 0, time.UTC)

func TestTheLastTwoPeriodsDecideAJobsHealth(t *testing.T) {
	daily := period.Calendar{Length: period.Day, Zone: time.UTC}
	const today, yesterday = "2026-06-30", "2026-06-29"
	for _, test := range []struct {
		previous, current history.State // "" if the period was never due
		within            time.Duration
		want              Health
		shown             string
	}{
		{history.Failed, history.Done, time.Hour, OK, today},
		{history.Unknown, history.Skipped, time.Hour, OK, today},
		{history.Done, history.Due, 0, OK, yesterday},
		{history.Running, history.Due, 13 * time.Hour, Failing, yesterday},
		{history.Running, history.Due, 37 * time.Hour, OK, yesterday},
		{history.Missed, history.Due, 37 * time.Hour, OK, today},
		{"", history.Running, 0, OK, today},
		{"", "", time.Hour, OK, ""},
		{history.Done, history.Failed, 0, Failing, today},
		{history.Unknown, history.Interrupted, 0, Failing, today},
		{history.Missed, history.Running, 0, Failing, yesterday},
		{history.Failed, history.Due, 0, Failing, yesterday},
		{history.Interrupted, history.Due, 0, Failing, yesterday},
		{history.Done, history.Due, 11 * time.Hour, Failing, today},
		{history.Done, history.Running, 11 * time.Hour, Failing, today},
		{history.Failed, "", 0, Failing, yesterday},
		{"", history.Due, 0, Failing, today},
		{history.Failed, history.Unknown, time.Hour, Unknown, today},
		{history.Unknown, history.Due, 0, Unknown, yesterday},
	} {
		var entries []history.Entry
		for i, state := range []history.State{test.current, test.previous} {
			if state != "" {
				isNew := test.previous == "" && state == history.Due
				entries = append(entries, history.Entry{Period: daily.At(noon.AddDate(0, 0, -i)), State: state, New: isNew})
			}
		}
		v := Rule{daily, noon, test.within}.judge(entries)
		assert.Equal(t, test.want, v.Health, "%+v", test)
		assert.Equal(t, test.shown, v.Entry.Period.ID, "%+v", test)
		assert.Equal(t, test.want == OK, v.Problem == "", "%+v", test)
	}
}

func TestAJobWithoutAScheduleIsHealthyOnlyWithARecentRecord(t *testing.T) {
	for _, test := range []struct {
		id     string
		state  history.State
		within time.Duration
		want   Health
	}{
		{"2026-06-29", history.Done, 0, OK},
		{"2026-06-29", history.Done, time.Hour, Unknown},
		{"2026-06-28", history.Done, 0, Unknown},
		{"2026-06", history.Done, 0, OK},
		{"2026-06-30T11:59:00Z", history.Done, 0, Unknown},
		{"2026-06-30", history.Failed, 0, Failing},
	} {
		entries := []history.Entry{{Period: period.Period{ID: test.id}, State: test.state, Ended: noon}}
		assert.Equal(t, test.want, Rule{Now: noon, Within: test.within}.judge(entries).Health, "%+v", test)
	}
	assert.Equal(t, Failing, Rule{Now: noon}.judge(nil).Health)
}

func TestAPeriodStaysFailingFromItsSecondRetry(t *testing.T) {
	daily := period.Calendar{Length: period.Day, Zone: time.UTC}
	for attempts, want := range map[int]Health{0: OK, 1: OK, 2: OK, 3: Failing, 25: Failing} {
		for daysAgo := range 2 { // yesterday's run may have started late
			entries := []history.Entry{
				{Period: daily.At(noon), State: history.Due},
				{Period: daily.At(noon.AddDate(0, 0, -1)), State: history.Done},
				{Period: daily.At(noon.AddDate(0, 0, -2)), State: history.Done},
			}
			running := &entries[daysAgo]
			running.State, running.Attempts = history.Running, attempts
			if attempts > 0 { // otherwise only the lock shows the run
				running.Started = noon.Add(-time.Minute)
			}

			v := Rule{Calendar: daily, Now: noon}.judge(entries)
			assert.Equal(t, want, v.Health, "attempt %d, %d days ago", attempts, daysAgo)
			assert.Equal(t, *running, v.Entry, "attempt %d, %d days ago", attempts, daysAgo)
		}
	}
}
