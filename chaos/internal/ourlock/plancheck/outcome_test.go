package plancheck_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestAnOutcomeSaysWhetherItsCheckRanAndWhatExcusesItsFindings(t *testing.T) {
	realTime := func(h *history.Header) { h.Exact = false }
	stalled := func(h *history.Header) { h.Exact, h.Noise = false, ms(600) }
	onWire := func(h *history.Header) { h.Watched, h.Backend = true, "wire" }
	shortTTL := func(h *history.Header) { h.MaxTTL = ms(1100) }
	stuck := func(s *story.Story) *story.Story { return s.Healed(300).Asks(300, 3).Ends(5000, 0) }
	for _, test := range []struct {
		s      *story.Story
		name   string
		status check.Status
		detail string // a regular expression
	}{
		{quiet(), "mutual exclusion", check.Passed, "^$"},
		{story.New().Asks(0, 1), "mutual exclusion", check.Skipped, "^no grants$"},
		{broken(), "mutual exclusion", check.Failed, "^client-1 .* overlapped"},
		{broken().With(stalled), "mutual exclusion", check.Failed, "^client-1 .* overlapped"},
		{broken().With(story.OutOfModel), "mutual exclusion", check.Failed, "^expected, .* overlapped"},
		{quiet(), "loss notification", check.Passed, "^$"},
		{quiet().With(realTime), "loss notification", check.Skipped, "^needs simulated time$"},
		{quiet().With(realTime), "call durations", check.Passed, "^$"},
		{quiet(), "validity", check.Skipped, "does not record keys"},
		{quiet().With(realTime), "extension after release", check.Skipped, "^the backend does not record requests$"},
		{quiet().With(onWire), "extension after release", check.Skipped, "^the backend does not record requests$"},
		{quiet().With(onWire), "key repair", check.Skipped, "^the backend does not record requests$"},
		{prompt().With(shortTTL).Asks(0, 1).Calm(9000), "rollback", check.Skipped, "^the TTL is at most the 1.1 s that a rollback may take$"},
		{quiet(), "fencing tokens", check.Skipped, "did not use"},
		{quiet(), "tickets", check.Skipped, "did not use"},
		{quiet(), "lost updates", check.Skipped, "^no writes$"},
		{late(), "lost updates", check.Inconclusive, "^excused .* stale writes caused 1 lost update$"},
		{late().With(story.OutOfModel), "lost updates", check.Failed, "^expected"},
		{stuck(quiet()), "recovery", check.Failed, "not granted"},
		{stuck(quiet()).With(stalled), "recovery", check.Inconclusive, "^excused by a stall"},
		{stuck(broken()).With(story.OutOfModel), "recovery", check.Inconclusive, "^excused by a broken assumption"},
		{broken().With(story.OutOfModel).Deletes(210, 1, "b", "a"), "key ownership", check.Failed, "^node 1 deleted"},
		{quiet(), "minimum activity", check.Passed, "^$"},
		{story.New().Asks(0, 1), "minimum activity", check.Inconclusive, "too few grants"},
		{quiet().With(stalled), "minimum activity", check.Inconclusive, "stalled for 600 ms"},
	} {
		checks := plancheck.Judge(&test.s.History, history.Floors{Grants: 2}).Checks
		i := slices.IndexFunc(checks, func(o check.Outcome) bool { return o.Name == test.name })
		require.GreaterOrEqual(t, i, 0, test.name)
		require.Equal(t, test.status, checks[i].Status, "%+v\n%v", checks[i], test.s)
		require.Regexp(t, test.detail, checks[i].Detail, test.name)
	}
}

func TestNoCheckPassesOnAnEmptyHistory(t *testing.T) {
	for _, exact := range []bool{false, true} {
		s := story.New().With(func(h *history.Header) {
			h.Exact, h.Watched, h.Quick, h.Reliable, h.Prompt, h.MaxWait, h.MaxCost = exact, exact, true, true, true, ms(1), 1
		})
		checks := plancheck.Judge(&s.History, history.Floors{}).Checks
		require.NotEmpty(t, checks)
		for _, o := range checks {
			require.Equal(t, check.Skipped, o.Status, o.Name)
			require.NotEmpty(t, o.Detail, o.Name)
		}
	}
}

func TestOnlyAViolationHasAFailedCheckWhileTheAssumptionsHold(t *testing.T) {
	for seed := range uint64(200) {
		h := random(seed)
		h.Class = history.InModel
		r := plancheck.Judge(h, history.Floors{})
		failed := slices.ContainsFunc(r.Checks, func(o check.Outcome) bool { return o.Status == check.Failed })
		require.Equal(t, r.Verdict == check.Violation, failed, "seed %d: %+v", seed, r.Checks)
	}
}
