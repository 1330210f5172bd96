package harness_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// withFaults returns a scenario with three nodes, a TTL of 10 s and the default holds.
func withFaults(faults ...harness.Fault) harness.Scenario {
	return harness.Scenario{Nodes: 3, TTL: 10 * time.Second, Faults: faults}
}

func TestTheFaultsWaitUntilTheRestartGuardLetsTheNodesVote(t *testing.T) {
	flushes := withFaults(harness.Fault{Name: "flush", At: 3 * time.Second, Every: 2 * time.Second, Nodes: "all"})
	flushes.Duration = 8 * time.Second
	inScenario := flushes
	inScenario.Redlock.RestartGuard = 10 * time.Second

	for name, config := range map[string]harness.Config{
		"set in the scenario": {Scenario: inScenario, Driver: harness.Redlock(nil)},
		"set in the driver":   {Scenario: flushes, Driver: harness.Redlock(&redlock.Options{RestartGuard: 10 * time.Second})},
	} {
		t.Run(name, func(t *testing.T) {
			config.Scenario.Hold = harness.Span{Min: time.Second, Max: 2 * time.Second}
			r := simulate(t, config)
			assert.Equal(t, "two clients held the lock; the scenario breaks assumption A2 (memory)", r.Reason)
		})
	}
}

func TestAClockRateIsComparedWithTheValidityEvenIfTheHoldsAreShort(t *testing.T) {
	for rate, want := range map[float64]harness.Verdict{1.009: harness.Pass, 1.02: harness.Fail, 3: harness.Fail} {
		s := withFaults(harness.Fault{Name: "clock-rate", At: time.Second, Nodes: "all", Rate: rate})
		r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
		assert.Equal(t, want, r.Verdict, "rate %v: %s", rate, r.Reason)
		assert.Equal(t, "validity", required(t, r).Name)
	}
}

func TestOnlyARequiredValidityNeedsADelayedAcquisition(t *testing.T) {
	s := withFaults(
		harness.Fault{Name: "clock-rate", Nodes: "all", Rate: 1.009},
		harness.Fault{Name: "slow", At: time.Second, For: time.Second, Nodes: "all", By: time.Second},
	)
	r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
	assert.Equal(t, check.Passed, required(t, r).Status, r.Reason)
}

func TestAFaultThatCouldNotBreakTheLockIsInconclusiveUntilTheAdviceIsFollowed(t *testing.T) {
	const second = time.Second
	tiny, usual := harness.Span{Min: ms, Max: ms}, harness.Span{Min: 100 * ms, Max: second}
	long := harness.Span{Min: 11 * second, Max: 11 * second}
	for _, test := range []struct {
		fault  harness.Fault
		expect string
		hold   harness.Span
		advice string
		after  harness.Verdict // with long holds
	}{
		{
			fault: harness.Fault{Name: "flush", At: 300 * ms, Nodes: "all"}, hold: tiny,
			advice: "flush never met a held lock, so raise hold or repeat the fault", after: harness.Fail,
		},
		{
			fault: harness.Fault{Name: "flush", At: 250 * ms, Nodes: "all"}, hold: harness.Span{Min: 190 * ms, Max: 190 * ms},
			advice: "no hold was long enough for flush, so raise hold above 600 ms", after: harness.Fail,
		},
		{
			fault: harness.Fault{Name: "kill", At: 300 * ms, For: second, Nodes: "all"}, hold: tiny,
			advice: "kill never met a held lock, so raise hold or repeat the fault", after: harness.Pass,
		},
		{
			fault: harness.Fault{Name: "restart-forget", At: 2 * second, For: 2 * second, Nodes: "all"}, hold: usual,
			advice: "no hold was long enough for restart-forget, so raise hold above 6.6 s", after: harness.Fail,
		},
		{
			fault: harness.Fault{Name: "clock-jump", At: second, By: 7 * second, Nodes: "all"}, hold: usual,
			advice: "no hold was long enough for clock-jump, so raise hold above 3 s", after: harness.Fail,
		},
		{
			fault: harness.Fault{Name: "clock-strobe", At: second, For: 5 * second, By: 7 * second, Nodes: "all"}, hold: usual,
			advice: "no hold was long enough for clock-strobe, so raise hold above 3 s", after: harness.Fail,
		},
		{
			fault: harness.Fault{Name: "clock-rate", Rate: 4, Nodes: "all"}, expect: "violation", hold: usual,
			advice: "no hold was long enough for clock-rate, so raise hold above 2.5 s", after: harness.Pass,
		},
	} {
		t.Run(test.fault.Name, func(t *testing.T) {
			s := withFaults(test.fault)
			s.Hold, s.Expect, s.Clients, s.Duration = test.hold, test.expect, 2, 7*second
			lock := flaws{latency: time.Microsecond, slowStart: 200 * ms}.driver // an acquisition outlasts the short holds
			r := simulate(t, harness.Config{Scenario: s, Driver: lock, Seed: 1})
			assert.Equal(t, harness.Inconclusive, r.Verdict)
			assert.Contains(t, r.Reason, test.advice)

			s.Hold, s.Duration = long, 30*second
			r = simulate(t, harness.Config{Scenario: s, Driver: lock, Seed: 1})
			assert.Equal(t, test.after, r.Verdict, r.Reason)
		})
	}
}

func TestASlowClientClockNeedsAHoldThatOutlastsTheKeys(t *testing.T) {
	for _, fault := range []harness.Fault{
		{Name: "client-clock-rate", At: time.Second, Rate: 0.25, Clients: "all"},
		{Name: "client-clock-jump", At: time.Second, By: -8 * time.Second},
	} {
		s := withFaults(fault)
		s.Clients = 2
		r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
		assert.Equal(t, "no hold was long enough for "+fault.Name+", so raise hold above 10 s", r.Reason)

		s.Hold = harness.Span{Min: 12 * time.Second, Max: 12 * time.Second}
		r = simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
		assert.NotEqual(t, harness.Inconclusive, r.Verdict, r.Reason)
	}
}

func TestAFaultOfAClientMustHitTheHolder(t *testing.T) {
	for _, fault := range []harness.Fault{{Name: "pause-client", For: 40 * ms}, {Name: "crash-client"}} {
		verdicts := map[harness.Verdict]int{}
		for _, client := range []string{"1", "2"} { // at any time, only one of them is the holder
			fault.At, fault.Clients = 20*ms, client
			s := short(fault)
			s.Hold.Min, s.Duration = s.Hold.Max, time.Second

			r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
			verdicts[r.Verdict]++
			if r.Verdict == harness.Inconclusive {
				assert.Equal(t, fault.Name+" never hit the holder, so set clients to holder", r.Reason)
			}
		}
		assert.Equal(t, map[harness.Verdict]int{harness.Pass: 1, harness.Inconclusive: 1}, verdicts, fault.Name)
	}
}

func TestAFaultBeforeTheFirstGrantIsInconclusive(t *testing.T) {
	s := short(harness.Fault{Name: "reset", For: 100 * ms, Nodes: "all"})
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, harness.Inconclusive, r.Verdict)
	assert.Equal(t, "no lock was granted until reset had ended, so make it start later", r.Reason)
}

func TestADelayOfAMajorityIsInconclusiveUntilTheNodeTimeoutIsRaised(t *testing.T) {
	for _, start := range []time.Duration{0, 100 * ms} {
		s := withFaults(harness.Fault{Name: "slow", At: start, Nodes: "majority", By: 500 * ms})
		s.Redlock.NodeTimeout = 50 * ms
		r := simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
		assert.Equal(t, harness.Inconclusive, r.Verdict)
		assert.Equal(t, 1, strings.Count(r.Reason, "slow allowed no grant, so raise the node timeout above 500 ms"), r.Reason)
		assert.NotContains(t, r.Reason, "start later")

		s.Redlock.NodeTimeout = 600 * ms
		r = simulate(t, harness.Config{Scenario: s, Driver: harness.Redlock(nil)})
		assert.Equal(t, harness.Pass, r.Verdict, r.Reason)
	}
}

func TestASingleFaultBetweenTwoHoldsWaitsForTheNextHolder(t *testing.T) {
	for at := time.Duration(0); at < 100*ms; at += 15 * ms {
		r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "flush", At: at}), Driver: flaws{}.driver})
		assert.Equal(t, harness.Pass, r.Verdict, "at %v: %s", at, r.Reason)
	}
}

func TestEachSizeOfAFaultMustMeetAHold(t *testing.T) {
	s := short(
		harness.Fault{Name: "flush", At: 20 * ms, Nodes: "1"},
		harness.Fault{Name: "reset", At: 200 * ms, For: 400 * ms, Nodes: "all"},
		harness.Fault{Name: "flush", At: 400 * ms, Nodes: "all"},
	)
	s.Duration = time.Second
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver})
	assert.Equal(t, "flush never met a held lock, so raise hold or repeat the fault", r.Reason)
}
