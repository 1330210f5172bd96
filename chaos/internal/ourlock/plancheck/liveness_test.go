package plancheck_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// In these histories, a grant is due within 1.01 s + 1 s + 0.5 s after the faults end, and within
// 1.01 s + 0.5 s after the holder crashes.
func TestARequestedFreeLockMustBeGrantedInTime(t *testing.T) {
	for _, test := range []struct {
		story string
		stuck int
		s     *story.Story
	}{
		{"granted in time after healing", 0, story.New().Asks(0, 1).Healed(1000).Holds(3510, 1, "a", 4000)},
		{"granted too late after healing", 1, story.New().Asks(0, 1).Healed(1000).Holds(3511, 1, "a", 4000)},
		{"never granted", 1, story.New().Asks(0, 1).Healed(1000).Ends(9000, 0)},
		{"never healed", 0, story.New().Asks(0, 1).Ends(9000, 0)},
		{"asked for later", 0, story.New().Healed(1000).Asks(5000, 1).Holds(7510, 1, "a", 8000)},
		{"asked for later, and too late", 1, story.New().Healed(1000).Asks(5000, 1).Holds(7511, 1, "a", 8000)},
		{"given up", 0, story.New().Healed(1000).Asks(1000, 1).Fails(2000, 1, "context", 0).Ends(9000, 0)},
		{"polled for", 1, story.New().Healed(1000).
			Tries(1000, 1).Fails(1400, 1, "no quorum", 0).Tries(1900, 1).Fails(2300, 1, "no quorum", 0).
			Tries(2800, 1).Fails(3600, 1, "no quorum", 0)},
		{"polled for with pauses", 0, story.New().Healed(1000).
			Tries(1000, 1).Fails(1400, 1, "no quorum", 0).Tries(2000, 1).Fails(2300, 1, "no quorum", 0).
			Tries(2900, 1).Fails(3600, 1, "no quorum", 0)},
		{"held all the time", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 8000).Asks(20, 2).Healed(1000).Ends(9000, 0)},
		{"free after having been held", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 5000).Asks(20, 2).Healed(1000).Ends(9000, 0)},
		{"another lock was granted", 1, story.New().Asks(0, 1).OtherLock().Asks(0, 2).Holds(1500, 2, "b", 1600).Healed(1600).Ends(9000, 0)},
		{"a crashed waiter", 0, story.New().Asks(0, 1).Healed(1000).Crashes(1500, 1).Ends(9000, 0)},

		{"a crashed holder's lock in time", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Crashes(500, 1).Holds(2010, 2, "b", 3000)},
		{"a crashed holder's lock too late", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Crashes(500, 1).Holds(2011, 2, "b", 3000)},
		{"no client waits for a crashed holder's lock", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Crashes(500, 1).Ends(9000, 0)},
		{"another client asks long after", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Crashes(500, 1).Asks(5000, 2).Holds(5500, 2, "b", 6000)},
		{"another client asks long after, in vain", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Crashes(500, 1).Asks(5000, 2).Ends(5501, 0)},
		{"a crashed holder of a shorter lock", 1, story.New().AsksFor(0, 1, 200).Holds(10, 1, "a", 190).Asks(20, 2).Crashes(100, 1).Holds(803, 2, "b", 3000)},
		{"a crashed holder of a shorter lock, in time", 0, story.New().AsksFor(0, 1, 200).Holds(10, 1, "a", 190).Asks(20, 2).Crashes(100, 1).Holds(802, 2, "b", 3000)},
		{"a crashed holder of a shorter lock, extended", 0, story.New().AsksFor(0, 1, 200).Holds(10, 1, "a", 190).Asks(20, 2).Holds(50, 1, "a", 1000).Crashes(100, 1).Holds(803, 2, "b", 3000)},
		{"a crash during a fault of nodes", 0, story.New().Fault(0, "kill", 1, 0).Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Crashes(500, 1).Heals(600, "kill", 1, 0).Ends(9000, 0)},
		{"a crash that is a fault", 1, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Fault(500, "crash-client", 0, 1).Crashes(500, 1).Heals(501, "crash-client", 0, 1).Ends(9000, 0)},
		{"a crash while another client is paused", 0, story.New().Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Fault(400, "pause-client", 0, 2).Crashes(500, 1).Ends(9000, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			p := plancheck.NewChecker(&test.s.History).Liveness()
			require.Equal(t, test.stuck, p.Stuck.Count, "%v\n%+v", test.s, p)
		})
	}
}

func TestRecoveryIsTheLongestWaitForTheFirstGrant(t *testing.T) {
	s := story.New().Asks(0, 1).Healed(1000).Holds(1300, 1, "a", 1400).
		Asks(1300, 2).Holds(2500, 2, "b", 2600).
		OtherLock().Asks(2600, 3).Holds(2700, 3, "c", 2800)
	p := plancheck.NewChecker(&s.History).Liveness()
	require.Equal(t, 300*time.Millisecond, p.Recovery)
	require.Equal(t, 2, p.Healed)
}

func TestCrashesOfHoldersAreCounted(t *testing.T) {
	s := story.New().Asks(0, 1).Holds(10, 1, "a", 900).Asks(20, 2).Crashes(500, 1).Holds(600, 2, "b", 900).
		Asks(610, 3).Fault(650, "kill", 1, 0).Crashes(700, 2).Holds(800, 3, "c", 900)
	p := plancheck.NewChecker(&s.History).Liveness()
	require.Equal(t, 2, p.Crashes)
	require.Equal(t, 1, p.Judged)
}

func TestGrantRateComparesCalmTimesWithFaultsOfAMinority(t *testing.T) {
	s := story.New()
	grant := func(at int) {
		s.Asks(at, 1).Holds(at, 1, time.Duration(at).String(), at+5).Releases(at+1, 1, time.Duration(at).String())
	}
	for at := 1000; at < 2000; at += 10 { // 100 per second
		grant(at)
	}
	s.Fault(2000, "kill", 1, 0)
	for at := 2000; at < 3000; at += 20 { // 50 per second
		grant(at)
	}
	s.Fault(3000, "kill", 2, 0).Fault(3000, "kill", 3, 0)
	grant(3500) // not counted, because a majority is down
	s.Heals(4000, "kill", 1, 0).Heals(4000, "kill", 2, 0).Heals(4000, "kill", 3, 0).Fault(4000, "pause-client", 0, 2)
	grant(4500)
	s.Healed(5000)
	grant(6000)
	r := plancheck.GrantRate(&s.History)
	require.Equal(t, plancheck.Rates{CalmGrants: 100, CalmTime: time.Second, StruckGrants: 50, StruckTime: time.Second}, r)
	cost, ok := r.Cost()
	require.True(t, ok)
	require.InDelta(t, 0.5, cost, 1e-9)

	for _, of := range []struct {
		calm, struck int
		slow         bool // the slowdown is statistically significant
	}{{100, 40, true}, {1000, 650, true}, {20, 0, true}, {1000, 750, false}, {100, 60, false}, {10, 5, false}, {5, 0, false}, {0, 5, false}} {
		r.CalmGrants, r.StruckGrants = of.calm, of.struck
		require.Equal(t, of.slow, r.TooSlow(), "%+v", of)
	}

	_, ok = plancheck.GrantRate(&story.New().Asks(0, 1).Holds(10, 1, "a", 100).Ends(1000, 0).History).Cost()
	require.False(t, ok, "there was no fault to compare with")
}
