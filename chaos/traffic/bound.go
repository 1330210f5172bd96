package traffic

import "time"

// bound is the time within which a grant must come when only other clients are in its
// way. Real machines may have something else to do, so that nodes do not answer in time
// although no fault acts on them: there it is three times as long.
func (r *run) bound() time.Duration {
	d := 2*r.Options.RetryMax + 8*r.Options.NodeTimeout
	if !r.simulated {
		d *= 3
	}
	return d + r.Plan.Traffic.Hold.Max + r.Plan.Traffic.Think.Max + r.Plan.Traffic.Beat
}

// clean is the time within which a node that answers is rid of what attempts left; for
// the same reason twice as long on real machines.
func (r *run) clean() time.Duration {
	d := r.Options.NodeTimeout + time.Second
	if !r.simulated {
		d *= 2
	}
	return d
}

// keyLife is how long a key may live on the slowest clock, also one that arrives late.
func (r *run) keyLife() time.Duration {
	d := r.Plan.MaxTTL() + r.Plan.Network.Late.Max
	return d + d/20 + 10*time.Millisecond
}

// recovery is how long the healed run goes on: go-redis dials once per second, and what a
// fault left may have to expire. With the restart guard, a node that has just restarted must
// also reach the minimum uptime, which it may report a second too low.
func (r *run) recovery() time.Duration {
	d := r.keyLife() + time.Second + r.bound() + r.Plan.LossWindow()
	if r.Plan.RestartGuard > 0 {
		d += r.Plan.MinUptime() + time.Second
	}
	return d
}

// healedLimit is how long the healed run may take to reach its floors. Transfers are rare in some
// schedules, so plans with a MaxWait get several times that long.
func (r *run) healedLimit() time.Duration { return max(r.recovery(), 8*r.Plan.MaxWait) }
