package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func inRealTime(h *history.Header) { h.Exact = false }

func margin(h *history.Header) { h.Margin = ms(50) }

func TestACheckAfterExpiryMustReportTheLoss(t *testing.T) {
	held := func() *story.Story { return story.New().With(inRealTime).Asks(0, 1).Holds(10, 1, "a", 500) }
	for _, test := range []struct {
		story string
		wrong int
		s     *story.Story
	}{
		{"in time", 0, held().Looks(490, 1, "a", 480)},
		{"in time, and stopped afterwards", 0, held().Looks(900, 1, "a", 480)},
		{"after the end", 1, held().Looks(570, 1, "a", 569)},
		{"after the end, then released", 1, held().Looks(570, 1, "a", 569).Releases(600, 1, "a")},
		{"after the end of another lock", 0, held().Looks(570, 1, "b", 569)},
		{"after the end of another client's", 0, held().Looks(570, 2, "a", 569)},
		{"within the margin", 1, held().With(margin).Looks(490, 1, "a", 480)},
		{"before the margin", 0, held().With(margin).Looks(490, 1, "a", 440)},
		{"extended", 0, held().Holds(490, 1, "a", 900).Looks(570, 1, "a", 569)},
		{"extended, which is recorded later", 0, held().Looks(570, 1, "a", 569).Holds(580, 1, "a", 900)},
		{"extended, without a new end", 0, held().Looks(570, 1, "a", 569).Extends(600, history.OK, 450)},
		{"an extension that failed", 1, held().Looks(570, 1, "a", 569).Extends(600, history.NoQuorum, 450)},
		{"an extension long before", 1, held().Extends(300, history.OK, 290).Looks(570, 1, "a", 569)},
		{"the client crashed, and may have extended it", 0, held().Looks(570, 1, "a", 569).Crashes(571, 1)},
		{"its clock was set", 0, held().StepsClock(20, 1).Looks(570, 1, "a", 569)},
		{"the end was not known well", 0, held().Then(11, history.Event{
			Kind: history.Holds, Client: 1, Name: "job", Token: "a", Call: 1, Until: ms(500), Within: ms(80),
		}).Looks(570, 1, "a", 569)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Looks().Count, "%v", test.s)
			test.s.Exact = true
			require.Equal(t, test.wrong, plancheck.NewChecker(&test.s.History).Looks().Count, "%v", test.s)
		})
	}
}

func TestJudgeFindsWrongResultsAndSlowCalls(t *testing.T) {
	for _, test := range []struct {
		story string
		check string
		s     *story.Story
	}{
		{"Err is nil 69 ms after the end, and the holder writes beside the next", plancheck.CheckLook, story.New().With(inRealTime).
			Asks(0, 1).Holds(10, 1, "a", 500).Asks(20, 2).Holds(510, 2, "b", 1400).
			Then(570, history.Event{Kind: history.Write, Client: 1, Name: "job", Token: "a", Version: 1, Until: ms(500), Looked: ms(569)}).
			Writes(600, 2, "b", 1400, 2, 0).Releases(700, 2, "b")},
		{"a lost lock is held again 40 ms later, beside another holder", check.CheckOverlap, story.New().With(inRealTime).
			Asks(0, 1).Holds(10, 1, "a", 500).Asks(20, 2).Loses(480, 1, "a").Holds(510, 2, "b", 1400).
			Holds(520, 1, "a", 820).Releases(820, 1, "a").Releases(900, 2, "b")},
		{"Release returns nil 100 ms after the end", plancheck.CheckResult, story.New().
			Asks(0, 1).Holds(10, 1, "a", 500).Loses(500, 1, "a").Released(601, history.OK, 600)},
		{"TryAcquire takes 9 s on a calm cluster", plancheck.CheckDuration, story.New().With(inRealTime).With(options).
			Tries(0, 1).Fails(9000, 1, history.NoQuorum, 0)},
		{"TryAcquire finds no quorum on a calm, free cluster", plancheck.CheckResult, story.New().With(options).
			Tries(0, 1).Fails(20, 1, history.NoQuorum, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			r := plancheck.Judge(&test.s.History, history.Floors{})
			require.Equal(t, check.Violation, r.Verdict, "%v", test.s)
			require.Equal(t, test.check, r.Findings[0].Check, r.Why)
		})
	}
}
