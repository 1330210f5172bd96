package redlock

import (
	"fmt"
	"math"
	"time"
)

// Drift is the allowance for differences between clocks: how much earlier than its TTL a key may
// expire. With a Factor of 0.01, a node's clock may run 1% faster than the client's. Fixed covers the
// millisecond resolution of Redis.
type Drift struct {
	Factor float64       // a fraction of the TTL; 0 <= Factor < 1
	Fixed  time.Duration // at least 0
}

// DefaultDrift returns the default for [Options].Drift: 1% of the TTL plus 2 ms.
func DefaultDrift() Drift { return Drift{Factor: 0.01, Fixed: 2 * time.Millisecond} }

// Validate reports an invalid field, with an error that wraps [ErrInvalid].
func (d Drift) Validate() error {
	if math.IsNaN(d.Factor) || d.Factor < 0 || d.Factor >= 1 {
		return fmt.Errorf("%w: Drift.Factor %v, want 0 <= Factor < 1", ErrInvalid, d.Factor)
	}
	if d.Fixed < 0 {
		return fmt.Errorf("%w: Drift.Fixed %v, want at least 0", ErrInvalid, d.Fixed)
	}
	return nil
}

// For returns the allowance for a lease of ttl, rounded up to the nanosecond:
// ttl * Factor + Fixed. The error wraps [ErrInvalid] if ttl is negative, d is
// not valid, or the sum overflows.
func (d Drift) For(ttl time.Duration) (time.Duration, error) {
	if err := d.Validate(); err != nil {
		return 0, err
	}
	if ttl < 0 {
		return 0, fmt.Errorf("%w: TTL %v, want at least 0", ErrInvalid, ttl)
	}
	// Factor < 1, so the product can overflow only if float64 rounds up a ttl that is
	// close to math.MaxInt64.
	part := math.Ceil(float64(ttl) * d.Factor)
	if part >= math.MaxInt64-float64(d.Fixed) {
		return 0, fmt.Errorf("%w: drift of TTL %v with factor %v and fixed part %v overflows", ErrInvalid, ttl, d.Factor, d.Fixed)
	}
	return time.Duration(part) + d.Fixed, nil
}

// Validity returns how long a lock can be relied on: ttl - elapsed - drift, where elapsed counts from
// just before the first command. If the result is not positive, the lock was not acquired. The error
// wraps [ErrInvalid] if ttl or elapsed is negative, d is invalid, or the result overflows.
func Validity(ttl, elapsed time.Duration, d Drift) (time.Duration, error) {
	if elapsed < 0 {
		return 0, fmt.Errorf("%w: elapsed time %v, want at least 0", ErrInvalid, elapsed)
	}
	drift, err := d.For(ttl)
	if err != nil {
		return 0, err
	}
	left := ttl - drift // cannot overflow, because neither is negative
	if elapsed > 0 && left < math.MinInt64+elapsed {
		return 0, fmt.Errorf("%w: TTL %v less elapsed %v less drift %v overflows", ErrInvalid, ttl, elapsed, drift)
	}
	return left - elapsed, nil
}
