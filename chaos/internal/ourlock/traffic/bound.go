package traffic

import "time"

// bound returns the time limit for a grant when only contention delays it. The allowance for
// retries is tripled in real time, because on a busy machine even healthy nodes can time out.
func (r *run) bound() time.Duration {
	d := 2*r.Options.RetryMax + 8*r.Options.NodeTimeout
	if !r.simulated {
		d *= 3
	}
	return d + r.Plan.Traffic.Hold.Max + r.Plan.Traffic.Think.Max + r.Plan.Traffic.Beat
}

// clean returns the time limit for deleting the keys of failed attempts from a reachable node. It
// is doubled in real time to allow for a busy machine.
func (r *run) clean() time.Duration {
	d := r.Options.NodeTimeout + time.Second
	if !r.simulated {
		d *= 2
	}
	return d
}

// keyLife returns the maximum lifetime of a key, allowing for the slowest clock and a delayed SET.
func (r *run) keyLife() time.Duration {
	d := r.Plan.MaxTTL() + r.Plan.Network.Late.Max
	return d + d/20 + 10*time.Millisecond
}

// recovery returns how long the run may continue after the faults end. It allows for leftover keys
// to expire, for go-redis to redial, which it does once per second, and for both guards.
func (r *run) recovery() time.Duration {
	return r.keyLife() + time.Second + r.bound() + r.Plan.LossWindow() + r.Plan.WarmUp()
}

// healedLimit returns how long the run may take after the faults to reach its minimum activity.
// Transfers are rare in some schedules, so plans with a MaxWait get several times MaxWait.
func (r *run) healedLimit() time.Duration { return max(r.recovery(), 8*r.Plan.MaxWait) }
