package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestAStallNeverPassesARunOrHidesASafetyViolation(t *testing.T) {
	const pass, fail, unproven = check.AsPromised, check.Violation, check.InconclusiveRun
	stalls := []int{49, 50, 500} // milliseconds
	held := func() *story.Story { return story.New().Asks(0, 1).Holds(10, 1, "a", 500) }
	for _, test := range []struct {
		name  string
		class history.Class
		s     *story.Story
		want  []check.Verdict // the verdict for each entry of stalls
	}{
		{"no finding", history.InModel, quiet(), []check.Verdict{pass, pass, unproven}},
		{"slow call", history.InModel, endsAt(4300), []check.Verdict{fail, unproven, unproven}},
		{"late grant", history.InModel, quiet().Healed(300).Asks(300, 3).Ends(5000, 0), []check.Verdict{fail, unproven, unproven}},
		{"late rollback", history.InModel, quiet().Calm(300).Finds(1400, 1, "c", 1500), []check.Verdict{fail, unproven, unproven}},
		{"overlap", history.InModel, broken(), []check.Verdict{fail, fail, fail}},
		{"overlap and late grant", history.InModel, broken().Healed(300).Asks(300, 3).Ends(5000, 0), []check.Verdict{fail, fail, fail}},
		{"extension recorded late", history.InModel, held().Holds(700, 1, "a", 900), []check.Verdict{fail, fail, unproven}},
		{"held after release", history.InModel, held().Releases(20, 1, "a").Holds(30, 1, "a", 900), []check.Verdict{fail, fail, fail}},
		{"no damage", history.OutOfModel, quiet(), []check.Verdict{check.Unexpected, unproven, unproven}},
		{"damage", history.OutOfModel, broken(), []check.Verdict{check.UnsafeDetected, check.UnsafeDetected, unproven}},
		{"foreign key deleted", history.OutOfModel, broken().Deletes(210, 1, "b", "a"), []check.Verdict{fail, fail, fail}},
	} {
		t.Run(test.name, func(t *testing.T) {
			for i, stall := range stalls {
				h := &test.s.History
				h.Class, h.Exact, h.Timeout, h.Noise = test.class, false, ms(50), ms(stall)
				r := plancheck.Judge(h, history.Floors{})
				require.Equal(t, test.want[i], r.Verdict, "stall of %d ms: %s", stall, r.Why)
			}
		})
	}
}
