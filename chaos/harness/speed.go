package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/anylock/workload"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// WithTTL returns a copy of the scenario that has the given TTL. If Scale is set, all other times
// change in proportion, up to the limit of one hour. Hold.Max stays at least 1 ms.
func (s Scenario) WithTTL(ttl time.Duration) Scenario {
	if s.Scale {
		defaults := s.withDefaults()
		s.Duration, s.Faults = defaults.Duration, slices.Clone(s.Faults)
		times := []*time.Duration{
			&s.Hold.Min, &s.Hold.Max, &s.Duration, &s.Recovery,
			&s.Redlock.NodeTimeout, &s.Redlock.RetryFor, &s.Redlock.RestartGuard, &s.Redlock.LossGuard,
		}
		for i := range s.Faults {
			f := &s.Faults[i]
			times = append(times, &f.At, &f.For, &f.Every)
			// The delay that tests the validity must fit within a node timeout, whatever the TTL is.
			if !defaults.requires(requireValidity) || defaults.Faults[i].Name != plan.Slow {
				times = append(times, &f.By)
			}
		}
		for _, t := range times {
			*t = time.Duration(min(float64(*t)*float64(ttl)/float64(defaults.TTL), float64(time.Hour))).Round(time.Microsecond)
		}
		if s.Hold.Max > 0 { // zero selects the default
			s.Hold.Max = max(s.Hold.Max, shortestHold)
		}
	}
	s.TTL = ttl
	return s
}

// A speed is the median time that a lock takes for one acquisition and release, including the start
// of a command. It is zero if unknown.
type speed time.Duration

// neededTTL returns a TTL that is long enough for a conclusive run: six times the speed, rounded
// up. The late-release test must fit a release and two acquisitions into half of the TTL, and the
// rest is a margin for jitter.
func (s speed) neededTTL() time.Duration {
	ttl, unit := 6*time.Duration(s), time.Second
	if ttl < unit {
		unit /= 100
	}
	return (ttl + unit - 1).Truncate(unit)
}

// measure runs the lock on a cluster of its own, without faults, and returns its speed.
func measure(ctx context.Context, config Config, newBackend backendFunc) (_ speed, err error) {
	c, err := start(config, newBackend)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	c.scenario.Redlock.RestartGuard, c.scenario.Redlock.LossGuard = 0, 0 // a guard could delay the first grant
	ctx, stop := c.gaps.watch(ctx)
	defer stop()
	took, err := workload.Measure(ctx, c.workload(config.Driver))
	return speed(took), err
}

// fit scales the scenario if that is allowed and the lock is too slow for it, and reports whether it
// did.
func (c *Config) fit(s speed) (scaled bool) {
	ttl, needed := c.Scenario.withDefaults().TTL, s.neededTTL()
	if needed <= ttl {
		return false
	}
	took := humanize.Length(time.Duration(s))
	if !c.Scenario.Scale || c.Scenario.TTL != 0 {
		c.log("Acquiring and releasing the lock takes %s, so the TTL of %v may be too short for a verdict. A TTL of %v would do.", took, ttl, needed)
		return false
	}
	c.Scenario = c.Scenario.WithTTL(needed)
	c.log("Acquiring and releasing the lock takes %s, so all times of the scenario are scaled by %s: the TTL is %v and the duration is %v.",
		took, humanize.Digits(float64(needed)/float64(ttl)), needed, c.Scenario.Duration)
	return true
}

func (c *Config) log(format string, args ...any) {
	if c.Log != nil {
		fmt.Fprintln(c.Log, humanize.Paragraph("", fmt.Sprintf(format, args...)))
	}
}
