package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

func inRealTime(h *history.Header) { h.Exact = false }

func margin(h *history.Header) { h.Margin = ms(50) }

func TestACheckAfterExpiryMustReportTheLoss(t *testing.T) {
	held := func() *story { return newStory().with(inRealTime).asks(0, 1).holds(10, 1, "a", 500) }
	for _, test := range []struct {
		story string
		wrong int
		s     *story
	}{
		{"in time", 0, held().looks(490, 1, "a", 480)},
		{"in time, and stopped afterwards", 0, held().looks(900, 1, "a", 480)},
		{"after the end", 1, held().looks(570, 1, "a", 569)},
		{"after the end, then released", 1, held().looks(570, 1, "a", 569).releases(600, 1, "a")},
		{"after the end of another lock", 0, held().looks(570, 1, "b", 569)},
		{"after the end of another client's", 0, held().looks(570, 2, "a", 569)},
		{"within the margin", 1, held().with(margin).looks(490, 1, "a", 480)},
		{"before the margin", 0, held().with(margin).looks(490, 1, "a", 440)},
		{"extended", 0, held().holds(490, 1, "a", 900).looks(570, 1, "a", 569)},
		{"extended, which is recorded later", 0, held().looks(570, 1, "a", 569).holds(580, 1, "a", 900)},
		{"extended, without a new end", 0, held().looks(570, 1, "a", 569).extends(600, history.OK, 450)},
		{"an extension that failed", 1, held().looks(570, 1, "a", 569).extends(600, history.NoQuorum, 450)},
		{"an extension long before", 1, held().extends(300, history.OK, 290).looks(570, 1, "a", 569)},
		{"the client crashed, and may have extended it", 0, held().looks(570, 1, "a", 569).crashes(571, 1)},
		{"its clock was set", 0, held().stepsClock(20, 1).looks(570, 1, "a", 569)},
		{"the end was not known well", 0, held().then(11, history.Event{
			Kind: history.Holds, Client: 1, Name: "job", Token: "a", Call: 1, Until: ms(500), Within: ms(80),
		}).looks(570, 1, "a", 569)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.wrong, check.Looks(&test.s.History).Count, "%v", test.s)
			test.s.Exact = true
			require.Equal(t, test.wrong, check.Looks(&test.s.History).Count, "%v", test.s)
		})
	}
}

func TestJudgeFindsWrongResultsAndSlowCalls(t *testing.T) {
	for _, test := range []struct {
		story string
		check string
		s     *story
	}{
		{"Err is nil 69 ms after the end, and the holder writes beside the next", check.CheckLook, newStory().with(inRealTime).
			asks(0, 1).holds(10, 1, "a", 500).asks(20, 2).holds(510, 2, "b", 1400).
			then(570, history.Event{Kind: history.Write, Client: 1, Name: "job", Token: "a", Version: 1, Until: ms(500), Looked: ms(569)}).
			writes(600, 2, "b", 1400, 2, 0).releases(700, 2, "b")},
		{"a lost lock is held again 40 ms later, beside another holder", check.CheckOverlap, newStory().with(inRealTime).
			asks(0, 1).holds(10, 1, "a", 500).asks(20, 2).loses(480, 1, "a").holds(510, 2, "b", 1400).
			holds(520, 1, "a", 820).releases(820, 1, "a").releases(900, 2, "b")},
		{"Release returns nil 100 ms after the end", check.CheckResult, newStory().
			asks(0, 1).holds(10, 1, "a", 500).loses(500, 1, "a").released(601, history.OK, 600)},
		{"TryAcquire takes 9 s on a calm cluster", check.CheckDuration, newStory().with(inRealTime).with(options).
			tries(0, 1).fails(9000, 1, history.NoQuorum, 0)},
		{"TryAcquire finds no quorum on a calm, free cluster", check.CheckResult, newStory().with(options).
			tries(0, 1).fails(20, 1, history.NoQuorum, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			r := check.Judge(&test.s.History, history.Floors{})
			require.Equal(t, check.Violation, r.Verdict, "%v", test.s)
			require.Equal(t, test.check, r.Findings[0].Check, r.Why)
		})
	}
}
