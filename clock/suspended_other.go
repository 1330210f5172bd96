//go:build !linux && !darwin

package clock

import "time"

// newSuspendCounter counts nothing: other systems use only Go's monotonic clock.
func newSuspendCounter(time.Time) func() time.Duration {
	return func() time.Duration { return 0 }
}
