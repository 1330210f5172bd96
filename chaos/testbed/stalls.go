package testbed

import (
	"testing"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/stall"
)

// Stalls returns a function that reports the total time since the call for which this
// process was not scheduled. It measures until the test ends.
//
// Package soak uses it to mark a run as inconclusive. Do not use it to extend a time limit.
func Stalls(tb testing.TB) (stalled func() time.Duration) {
	meter := stall.Start()
	tb.Cleanup(meter.Stop)
	return meter.Total
}
