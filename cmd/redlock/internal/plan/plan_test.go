package plan_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/plan"
)

const (
	ms  = time.Millisecond
	sec = time.Second
)

func TestOutageThatATTLSurvives(t *testing.T) {
	for _, c := range []struct{ ttl, grace, want time.Duration }{
		{15 * sec, 5 * sec, 4625 * ms}, // the grace period makes the interval shorter than TTL/3
		{30 * sec, 5 * sec, 14250 * ms},
		{60 * sec, 5 * sec, 33950 * ms},
		{30 * sec, 0, 18550 * ms},
		{3 * sec, 0, 1520 * ms}, // a short TTL has a smaller stop margin
	} {
		u := plan.User{NodeTimeout: 50 * ms, Grace: c.grace}
		assert.InDelta(t, c.want, u.Survives(c.ttl), float64(5*ms), "%+v", c)
	}
}

// The search in LeastTTL agrees with the closed-form solution.
func TestLeastTTL(t *testing.T) {
	for _, outage := range []time.Duration{10 * sec, 20 * sec, 40 * sec} {
		u := plan.User{NodeTimeout: 50 * ms, Grace: 5 * sec}
		solved := float64(outage+u.Grace+u.Slack()+3*u.NodeTimeout+2*ms) / (0.99 - 1.0/3)
		assert.InDelta(t, solved, u.LeastTTL(outage, time.Hour, ms), float64(2*ms), outage)
	}
	u := plan.User{NodeTimeout: 50 * ms}
	assert.Equal(t, 20*sec, u.LeastTTL(10*sec, time.Minute, 5*sec))
	assert.Zero(t, u.LeastTTL(time.Minute, time.Minute, 5*sec))
	assert.Equal(t, 10*sec, plan.User{NodeTimeout: sec}.LeastTTL(0, time.Minute, 5*sec), "ten node timeouts")
}

func TestNodeTimeoutAndTTLWithoutExtension(t *testing.T) {
	assert.Equal(t, 5*ms, plan.NodeTimeout(200*time.Microsecond))
	assert.Equal(t, 45*ms, plan.NodeTimeout(15*ms))
	assert.Equal(t, sec, plan.NodeTimeout(2*sec))

	assert.Equal(t, 10*sec, plan.Fixed(2*sec, 2*sec))
	assert.Equal(t, 2*time.Minute, plan.Fixed(40*sec, 40*sec))
	assert.Zero(t, plan.Fixed(time.Minute, 15*time.Minute))
}

// The validity figures that this package relies on match the library's calculation.
func TestValidityAfterAnAcquisition(t *testing.T) {
	fixed := redlock.Drift{Fixed: 2 * ms}
	for _, c := range []struct{ elapsed, want time.Duration }{{4 * ms, 9994 * ms}, {50 * ms, 9948 * ms}} {
		left, err := redlock.Validity(10*sec, c.elapsed, fixed)
		require.NoError(t, err)
		assert.Equal(t, c.want, left)
	}
}
