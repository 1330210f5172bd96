package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// endsAt returns a history with one Acquire call, whose context ends at 200 ms and which fails at
// the given time.
func endsAt(at int) *story.Story {
	s := story.New().With(options).Asks(0, 1)
	s.Events[0].Until = ms(200)
	return s.Fails(at, 1, history.Context, 0)
}

func TestHowLongCallsMayTake(t *testing.T) {
	tried := func(at int) *story.Story {
		return story.New().With(options).Tries(0, 1).Fails(at, 1, history.IsSplit, 0)
	}
	release := func(s *story.Story, from, to int) *story.Story {
		return s.Releases(from, 1, "a").Released(to, history.OK, from)
	}
	extended := func() *story.Story { return keptBy(5).Extends(200, history.OK, 190) }
	contended := func(client int) *story.Story {
		return keptBy(5).Tries(150, client).Fails(190, client, history.IsHeld, 1)
	}
	after := func(fault string) *story.Story { return keptBy(5).Fault(100, fault, 1, 0).Heals(100, fault, 1, 0) }
	paused := func(client int) *story.Story {
		return keptBy(5).Fault(140, plan.Pause, 1, 0).Tries(150, client).Fails(190, client, history.IsHeld, 1).Heals(195, plan.Pause, 1, 0)
	}
	retries := func(h *history.Header) { h.RetryFor, h.Quick = ms(400), false }
	quick := func(h *history.Header) { h.Quick = true }
	for _, test := range []struct {
		story       string
		exact, real int // the expected findings in simulated time and in real time
		s           *story.Story
	}{
		{"a try with all its rounds", 0, 0, tried(3900)},
		{"a try that takes longer", 1, 0, tried(4000)},
		{"a try that takes very long", 1, 1, tried(8000)},
		{"a try that has to connect", 0, 0, story.New().With(options).Fault(0, "kill", 1, 0).Heals(1000, "kill", 1, 0).Tries(1500, 1).Fails(9000, 1, history.NoQuorum, 0)},
		{"a try long after a fault", 1, 0, story.New().With(options).Fault(0, "kill", 1, 0).Heals(1000, "kill", 1, 0).Tries(2500, 1).Fails(9000, 1, history.NoQuorum, 0)},
		{"a try on an unreliable network", 0, 0, tried(8000).With(func(h *history.Header) { h.Reliable = false })},
		{"a call that waits", 0, 0, story.New().With(options).Asks(0, 1).Fails(60000, 1, history.IsHeld, 2)},
		{"a call that ends before its context", 0, 0, endsAt(100)},
		{"with it", 0, 0, endsAt(200)},
		{"soon after", 0, 0, endsAt(250)},
		{"later", 1, 0, endsAt(260)},
		{"much later", 1, 1, endsAt(4300)},
		{"much later, but the client was stopped", 0, 0, endsAt(4300).Fault(100, "pause-client", 0, 1).InOrder()},
		{"a crash ends it", 0, 0, story.New().With(options).Tries(0, 1).Crashes(9000, 1)},
		{"an extension", 0, 0, keptBy(5).Extends(100, history.OK, 20)},
		{"an extension that takes long", 1, 0, keptBy(5).Extends(190, history.OK, 20)},
		{"a release", 0, 0, release(keptBy(5), 200, 250)},
		{"a release that takes long", 1, 0, release(keptBy(5), 200, 260)},
		{"a release that takes very long", 1, 1, release(keptBy(5), 200, 4260)},
		{"a release behind the SET", 0, 0, release(keptBy(5), 20, 110)},
		{"a release that waits beyond the SET's timeout", 1, 0, release(keptBy(5), 20, 115)},
		{"a release behind an extension", 0, 0, release(extended(), 200, 300)},
		{"a release that waits for two commands", 1, 0, release(extended(), 200, 310)},
		{"a release long after an extension", 1, 0, release(extended(), 300, 360)},
		{"a release behind another caller's rollback", 0, 0, release(contended(1), 200, 300)},
		{"a release that outlasts that rollback", 1, 0, release(contended(1), 200, 310)},
		{"a release long after that rollback", 1, 0, release(contended(1), 300, 360)},
		{"a release during another client's rollback", 1, 0, release(contended(2), 200, 260)},
		{"a release behind a repeated delete", 0, 0, release(paused(1), 2000, 2100)},
		{"a release that outlasts that delete", 1, 0, release(paused(1), 2000, 2110)},
		{"a release two TTLs after that attempt", 1, 0, release(paused(1), 2300, 2400)},
		{"a release during another client's deletes", 1, 0, release(paused(2), 2000, 2100)},
		{"a release with a NOSCRIPT retry", 0, 0, release(after(plan.NoScript), 2000, 2100)},
		{"a release that outlasts a NOSCRIPT retry", 1, 0, release(after(plan.NoScript), 2000, 2110)},
		{"a release long after another fault", 1, 0, release(after(plan.Kill), 2000, 2100)},
		{"a try with retries", 0, 0, tried(4300).With(retries)},
		{"a try that outlasts its retries", 1, 0, tried(4400).With(retries)},
		{"retries after the end of the context", 1, 0, endsAt(260).With(retries)},
		{"three extensions with retries", 0, 0, keptBy(5).Extends(1370, history.OK, 20).With(retries)},
		{"an extension that outlasts those retries", 1, 0, keptBy(5).Extends(1400, history.OK, 20).With(retries)},
		{"a release with retries", 0, 0, release(keptBy(5), 200, 650).With(retries)},
		{"a release that outlasts its retries", 1, 0, release(keptBy(5), 200, 660).With(retries)},
		{"a release that retries on healthy nodes", 1, 0, release(keptBy(5), 200, 260).With(retries).With(quick)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.exact, plancheck.NewChecker(&test.s.History).Durations().Count, "%v", test.s)
			test.s.Exact = false
			require.Equal(t, test.real, plancheck.NewChecker(&test.s.History).Durations().Count, "%v", test.s)
			test.s.Noise = ms(1000)
			require.Equal(t, test.real, plancheck.NewChecker(&test.s.History).Durations().Count, "a stall does not extend the limit")
		})
	}
}
