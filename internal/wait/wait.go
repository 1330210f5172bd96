// Package wait provides a sleep that a context can cancel.
package wait

import (
	"context"
	"time"
)

// For waits for d. If ctx ends first, it returns the context's cause.
func For(ctx context.Context, d time.Duration) error {
	if d <= 0 { // a timer that is already due can crash the race detector; see package clock
		return context.Cause(ctx)
	}

	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
