package lease

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const ms = time.Millisecond

func termsFor(ttl time.Duration) (Terms, error) {
	if ttl < 100*ms {
		return Terms{}, errors.New("too short")
	}
	return Terms{TTL: ttl, RenewTTL: ttl, Drift: ttl / 100, Margin: ttl / 10}, nil
}

// acquired returns a lock that was acquired at 1 s, is lost at 3.67 s and ends at 3.97 s.
func acquired() (State, Terms) {
	terms, _ := termsFor(3000 * ms)
	return New(terms, 1000*ms, 2970*ms), terms
}

func TestALockIsLostOneMarginBeforeItEnds(t *testing.T) {
	s, _ := acquired()
	assert.False(t, s.Lost(3670*ms-1))
	assert.True(t, s.Lost(3670*ms))
	assert.Equal(t, 300*ms, s.Remaining(3670*ms))
	assert.Zero(t, s.Remaining(5000*ms))
}

func TestExtendNeverMovesADeadlineBackward(t *testing.T) {
	for _, c := range []struct {
		name             string
		terms            Terms
		end, lostAt, ttl time.Duration
	}{
		{"longer", Terms{TTL: 4000 * ms, RenewTTL: 5000 * ms, Drift: 40 * ms, Margin: 400 * ms}, 5960 * ms, 5560 * ms, 5000 * ms},
		{"shorter", Terms{TTL: 1000 * ms, RenewTTL: 1000 * ms}, 3970 * ms, 3670 * ms, 3000 * ms},
		{"larger margin", Terms{TTL: 2000 * ms, RenewTTL: 2000 * ms, Margin: 900 * ms}, 4000 * ms, 3670 * ms, 2000 * ms},
	} {
		s, _ := acquired()
		s.Extend(c.terms, 2000*ms, 2100*ms)
		assert.Equal(t, []time.Duration{c.end, c.lostAt, c.ttl}, []time.Duration{s.End, s.LostAt, s.TTL}, c.name)
		assert.Equal(t, 1870*ms, s.LeastRemaining(2100*ms), c.name)
	}
}

func TestKeysMayOutliveAnUnconfirmedExtension(t *testing.T) {
	s, terms := acquired()
	assert.False(t, s.KeysMayOutlive())
	s.Request(terms, 2000*ms)
	s.Request(Terms{TTL: ms}, 2000*ms)
	assert.True(t, s.KeysMayOutlive())
	s.Extend(terms, 2000*ms, 2100*ms)
	assert.False(t, s.KeysMayOutlive())
}

func TestMarkerTTLIsTheRestOfMinHold(t *testing.T) {
	s, _ := acquired()
	for now, want := range map[time.Duration]time.Duration{1000 * ms: 500 * ms, 1200*ms + 1: 299 * ms, 2000 * ms: 0} {
		assert.Equal(t, want, s.MarkerTTL(500*ms, now))
	}
}

func TestClampShortensTheTTLAndKeepsTheMargin(t *testing.T) {
	_, terms := acquired()
	for limit, ttl := range map[time.Duration]time.Duration{0: 3000 * ms, 9000 * ms: 3000 * ms, 2000 * ms: 1000 * ms, 1050 * ms: 0, 500 * ms: 0} {
		terms.Limit = limit
		got, ok := terms.Clamp(1000*ms, termsFor)
		if assert.Equal(t, ttl > 0, ok, "limit %v", limit) && ok {
			assert.Equal(t, Terms{TTL: ttl, Drift: ttl / 100, Margin: 300 * ms, RenewTTL: 3000 * ms, Limit: limit}, got)
		}
	}
}

func TestTheFirstRenewalIsDueOneIntervalAfterTheGrant(t *testing.T) {
	for _, c := range []struct{ every, now, want time.Duration }{
		{0, 1000 * ms, 1000 * ms},
		{0, 1400 * ms, 600 * ms},
		{0, 3000 * ms, 0},
		{200 * ms, 1000 * ms, 200 * ms},
		{2670 * ms, 1000 * ms, 1000 * ms}, // Every does not fit the window
	} {
		state, terms := acquired()
		assert.Equal(t, c.want, new(Schedule).Start(Limits{Every: c.every}, &state, terms, c.now), "%+v", c)
	}
}

func TestRenewalsStopAtTheLimits(t *testing.T) {
	for _, c := range []struct {
		limits Limits
		ttls   []time.Duration
	}{
		{Limits{MaxCount: 2}, []time.Duration{3000 * ms, 3000 * ms}},
		{Limits{MaxHold: 4500 * ms}, []time.Duration{3000 * ms, 2500 * ms}},
		{Limits{MaxHold: 4500 * ms, MaxCount: 1}, []time.Duration{3000 * ms}},
		{Limits{MaxHold: 1<<63 - 1, MaxCount: 1}, []time.Duration{3000 * ms}},
		{Limits{MaxHold: 2000 * ms}, nil}, // the acquisition already lasts longer
		{Limits{MaxHold: 500 * ms}, nil},
	} {
		state, terms := acquired()
		var s Schedule
		var ttls []time.Duration
		now := state.Since + s.Start(c.limits, &state, terms, state.Since)
		for range 10 {
			r, ok := s.Next(&state, now, termsFor)
			if !ok {
				break
			}
			ttls = append(ttls, r.Terms.TTL)
			state.Extend(r.Terms, now, now)
			delay, more := s.Succeeded(r, terms)
			if !more {
				break
			}
			now += delay
		}
		assert.Equal(t, c.ttls, ttls, "%+v", c.limits)
		assert.True(t, s.Capped(), "%+v", c.limits)
	}
}

func TestNewLimitsApplyDuringARenewalAndKeepTheCount(t *testing.T) {
	state, terms := acquired()
	var s Schedule
	s.Start(Limits{MaxCount: 1}, &state, terms, 1000*ms)
	r, _ := s.Next(&state, 2000*ms, termsFor)
	s.Start(Limits{MaxCount: 2}, &state, terms, 2000*ms)
	_, more := s.Succeeded(r, terms)
	assert.True(t, more)
	s.Start(Limits{MaxCount: 1}, &state, terms, 2000*ms)
	_, ok := s.Next(&state, 3000*ms, termsFor)
	assert.False(t, ok)
}

func TestRetriesSpeedUpBeforeTheLoss(t *testing.T) {
	state, terms := acquired()
	s := Schedule{limits: Limits{Every: 500 * ms}}
	for left, want := range map[time.Duration]time.Duration{2400 * ms: 500 * ms, 400 * ms: 100 * ms, 4 * ms: minRetryDelay} {
		assert.Equal(t, want, s.Failed(&state, terms, state.LostAt-left))
	}
}

func TestRepairsAreDueWheneverTheAgeHasDoubledForAThirdOfTheTTL(t *testing.T) {
	for ttl, want := range map[time.Duration][]time.Duration{
		400 * ms:         {250 * ms},
		3 * time.Second:  {250 * ms, 500 * ms},
		30 * time.Second: {250 * ms, 500 * ms, time.Second, 2 * time.Second, 4 * time.Second, 8 * time.Second},
	} {
		var ages []time.Duration
		for age, again := FirstRepair, true; again; {
			ages = append(ages, age)
			var pause time.Duration
			pause, again = NextRepair(age, ttl, true)
			age += pause
		}
		assert.Equal(t, want, ages, "TTL %v", ttl)
	}
}

func TestLimiterReservesSlotsAndQueuesByDeadline(t *testing.T) {
	l := Limiter[string]{Slots: 512}
	begin := func(item string, left time.Duration) bool { return l.Begin(item, time.Hour+left, time.Hour, ms) }
	for range l.Slots {
		require.True(t, begin("", time.Minute))
	}
	require.False(t, begin("last", time.Minute))
	require.False(t, begin("second", urgentTimeouts*ms))
	for range urgentSlots {
		require.True(t, begin("", ms))
	}
	require.False(t, begin("first", ms))
	for range urgentSlots {
		_, ok := l.End()
		require.False(t, ok, "a reserved slot is not passed on")
	}
	for _, want := range []string{"first", "second", "last", ""} {
		got, ok := l.End()
		assert.Equal(t, want, got)
		assert.Equal(t, want != "", ok)
	}
	assert.True(t, begin("", time.Minute))
	assert.False(t, begin("", time.Minute))
}
