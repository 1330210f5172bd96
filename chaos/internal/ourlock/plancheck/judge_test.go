package plancheck_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func longTTL(h *history.Header) { h.MaxTTL = ms(5000) }

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func quiet() *story.Story {
	return story.New().Asks(0, 1).Holds(10, 1, "a", 500).Asks(20, 2).Releases(100, 1, "a").Holds(110, 2, "b", 600).Releases(200, 2, "b")
}

func broken() *story.Story {
	return story.New().Asks(0, 1).Holds(10, 1, "a", 500).Asks(20, 2).Holds(50, 2, "b", 600).Releases(100, 1, "a").Releases(200, 2, "b")
}

// late is like quiet, but client 1 writes after it has released its lock.
func late() *story.Story {
	return story.New().Asks(0, 1).Holds(10, 1, "a", 500).Asks(20, 2).Releases(100, 1, "a").Holds(110, 2, "b", 600).
		Writes(150, 2, "b", 600, 1, 0).Writes(160, 1, "a", 500, 2, 0).Releases(200, 2, "b")
}

func TestTheVerdictFollowsFromThePlansClass(t *testing.T) {
	enough, tooMany := history.Floors{Grants: 2, Contended: 1}, history.Floors{Grants: 3}
	for _, test := range []struct {
		what   string
		class  history.Class
		s      *story.Story
		floors history.Floors
		want   check.Verdict
	}{
		{"quiet in model", history.InModel, quiet(), enough, check.AsPromised},
		{"quiet with slack", history.Slack, quiet(), enough, check.AsPromised},
		{"quiet out of model", history.OutOfModel, quiet(), enough, check.Unexpected},
		{"too quiet in model", history.InModel, quiet(), tooMany, check.InconclusiveRun},
		{"too quiet out of model", history.OutOfModel, quiet(), tooMany, check.InconclusiveRun},
		{"overlap in model", history.InModel, broken(), enough, check.Violation},
		{"overlap with slack", history.Slack, broken(), enough, check.Violation},
		{"overlap out of model", history.OutOfModel, broken(), enough, check.UnsafeDetected},
		{"overlap in a small run in model", history.InModel, broken(), tooMany, check.Violation},
		{"overlap in a small run out of model", history.OutOfModel, broken(), tooMany, check.UnsafeDetected},
		{"an unknown class is held to the promise", "whatever", broken(), enough, check.Violation},
		{"a stale write that loses an update, out of model", history.OutOfModel,
			late(), enough, check.UnsafeDetected},
		{"the same in model is no violation", history.InModel,
			late(), enough, check.AsPromised},
		{"a stale write without damage, out of model", history.OutOfModel,
			quiet().Writes(210, 1, "a", 500, 1, 0), enough, check.Unexpected},
		{"a foreign key deleted in model", history.InModel, quiet().Deletes(210, 1, "b", "a"), enough, check.Violation},
		{"a foreign key deleted out of model", history.OutOfModel, broken().Deletes(210, 1, "b", "a"), enough, check.Violation},
		{"a key without TTL out of model", history.OutOfModel, broken().Finds(210, 1, "b", 0), enough, check.Violation},
		{"goroutines left out of model", history.OutOfModel, broken().Ends(210, 1), enough, check.Violation},
		{"an orphan in model", history.InModel, quiet().Calm(300).Finds(1400, 1, "c", 1500), enough, check.Violation},
		{"an orphan out of model", history.OutOfModel, broken().Calm(300).Finds(1400, 1, "c", 1500), enough, check.UnsafeDetected},
		{"stuck in model", history.InModel, quiet().Healed(300).Asks(300, 3).Ends(5000, 0), enough, check.Violation},
		{"stuck out of model", history.OutOfModel, broken().Healed(300).Asks(300, 3).Ends(5000, 0), enough, check.UnsafeDetected},
		{"a false result about the holder in model", history.InModel, quiet().Asks(2000, 3).Fails(2001, 3, history.IsHeld, 0), enough, check.Violation},
		{"events out of order", history.InModel, quiet().Ends(0, 0), enough, check.InconclusiveRun},
		{"clocks that break A1", history.InModel, quiet().Measures(200, 1, 0, 0).Measures(300, 1, 0, 50), enough, check.InconclusiveRun},
		{"clocks that break A1, out of model", history.OutOfModel, broken().Measures(200, 1, 0, 0).Measures(300, 1, 0, 50), enough, check.UnsafeDetected},
	} {
		t.Run(test.what, func(t *testing.T) {
			test.s.Class = test.class
			r := plancheck.Judge(&test.s.History, test.floors)
			require.Equal(t, test.want, r.Verdict, "%s\n%v\n%+v", r.Why, test.s, r)
			require.NotEmpty(t, r.Why)
			require.Equal(t, test.want == check.AsPromised || test.want == check.UnsafeDetected, r.Verdict.OK())
		})
	}
}

func TestJudgeDoesNotChangeTheHistory(t *testing.T) {
	s := broken().Ends(0, 0)
	before := s.Hash()
	plancheck.Judge(&s.History, history.Floors{})
	require.Equal(t, before, s.Hash())
}

// A token that is too small because A5 is broken is an expected violation. A token that is too
// small although A5 holds fails the run, whichever other assumption the plan breaks.
func TestOnlyABrokenA5ExcusesASmallFencingToken(t *testing.T) {
	broken := story.New().With(story.OutOfModel).With(story.LosesCounters)
	require.Equal(t, check.UnsafeDetected, plancheck.Judge(&broken.Held(0, 1, "a", 5).Forgets(15, 1).Held(20, 2, "b", 4).Ends(30, 0).History, history.Floors{}).Verdict)
	wrong := story.New().With(story.OutOfModel).Held(0, 1, "a", 5).Held(20, 2, "b", 4).Ends(30, 0)
	require.Equal(t, check.Violation, plancheck.Judge(&wrong.History, history.Floors{}).Verdict)
}
