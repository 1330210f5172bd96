package cluster

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// A skewedClock is the clock of a server that loads package skew's library.
type skewedClock struct {
	control     *skew.Control // nil if the library could not be set up
	unavailable error         // why the clock cannot be changed, or nil
}

func (s *skewedClock) can(fault string) error {
	if f, _ := plan.Find(fault); f.On == plan.ServerClocks && s.unavailable != nil {
		return fmt.Errorf("%s: %w: %w", fault, ErrCannot, s.unavailable)
	}
	return nil
}

func (s *skewedClock) jump(by time.Duration) error {
	if s.unavailable != nil {
		return fmt.Errorf("%w: %w", ErrCannot, s.unavailable)
	}
	s.control.Jump(by)
	return nil
}

func (s *skewedClock) rate(r float64) error {
	if s.unavailable != nil {
		return fmt.Errorf("%w: %w", ErrCannot, s.unavailable)
	}
	s.control.Rate(r)
	return nil
}

func (s *skewedClock) close() error {
	if s.control == nil {
		return nil
	}
	return s.control.Close()
}
