package testbed

import (
	"testing"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/stall"
)

// Stalls measures, until the test ends, how long this process is not scheduled. The returned
// function reports the total so far.
//
// Package soak uses it to mark a run as inconclusive. Do not use it to extend a time limit.
func Stalls(tb testing.TB) (stalled func() time.Duration) {
	meter := stall.Start()
	tb.Cleanup(meter.Stop)
	return meter.Total
}
