package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestLockingMustResumeWithinTheGuardAndTwoSeconds(t *testing.T) {
	// The limit is 100 + 1012 + 2000 ms.
	restarted := func() *story.Story { return guarded().Starts(100, 1, 2, 3, 4, 5).Asks(150, 1) }
	grantedAt := func(at int) *story.Story { return restarted().Holds(at, 1, "a", at+900) }
	lossy := func(h *history.Header) { h.Reliable = false }
	for _, test := range []struct {
		name         string
		judged, late int
		s            *story.Story
	}{
		{"at the limit", 1, 0, grantedAt(3112)},
		{"after the limit", 1, 1, grantedAt(3113)},
		{"never", 1, 1, restarted()},
		{"a majority restarts", 1, 1, guarded().Starts(100, 1, 2, 3).Asks(150, 1)},
		{"a minority restarts", 0, 0, guarded().Starts(100, 1, 2).Asks(150, 1)},
		{"the clients give up", 0, 0, restarted().Fails(2000, 1, history.Context, 0)},
		{"another fault acts", 0, 0, restarted().Fault(2000, "pause", 1, 0).Heals(2100, "pause", 1, 0)},
		{"a fault after the limit", 1, 1, restarted().Fault(3200, "pause", 1, 0)},
		{"a holder survives", 0, 0, restarted().Asks(0, 2).Holds(10, 2, "b", 4000)},
		{"a lossy network", 0, 0, restarted().With(lossy)},
		{"in time after a lossy network heals", 1, 0, grantedAt(3500).With(lossy).Healed(500)},
		{"late after a lossy network heals", 1, 1, grantedAt(3513).With(lossy).Healed(500)},
		{"in time for a long timeout", 0, 0, grantedAt(6612).With(func(h *history.Header) { h.Timeout = ms(500) })},
		{"late for a long timeout", 0, 1, grantedAt(6613).With(func(h *history.Header) { h.Timeout = ms(500) })},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := &test.s.Ends(9000, 0).InOrder().History
			found := plancheck.NewChecker(h).Resume()
			require.Equal(t, test.judged, found.Judged, "%v", test.s)
			require.Equal(t, test.late, found.Late.Count, "%v", test.s)
			require.Equal(t, test.late, judgedBy(h, plancheck.CheckResume))
		})
	}
}
