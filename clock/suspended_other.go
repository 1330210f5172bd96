//go:build !linux

package clock

import "time"

// suspendedSince returns zero: other systems use only Go's monotonic clock.
func suspendedSince(time.Time) time.Duration { return 0 }
