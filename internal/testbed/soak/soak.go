// Package soak supports tests whose result depends on real time. They run only under .ci/soak,
// which selects them by name: every such test starts with TestSoak.
//
//	func TestSoakReleaseIsPrompt(t *testing.T) {
//		soak.Only(t)
//		...
//		timing := soak.Begin(t)
//		took := release()
//		assert.Less(timing, took, time.Second) // inconclusive if missed during a stall
//		assert.Zero(t, overlaps)               // always a failure
//	}
package soak

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/quorumlock/redlock/internal/testbed"
)

// reportEnv enables soak tests. It names the file that lists inconclusive results.
const reportEnv = "REDLOCK_SOAK"

// Only skips the test unless this is a soak run. It fails a test whose name does not
// start with TestSoak, because no CI job would run it.
func Only(tb testing.TB) {
	tb.Helper()
	if !strings.HasPrefix(tb.Name(), "TestSoak") {
		tb.Fatal("the name of a soak test must start with TestSoak")
	}
	if os.Getenv(reportEnv) == "" {
		tb.Skip("depends on real time; run it with .ci/soak")
	}
}

// Inconclusive records that the test could not decide, which keeps the soak run from
// passing. The test continues, and its other assertions can still fail it.
func Inconclusive(tb testing.TB, reason string) {
	tb.Helper()
	tb.Logf("INCONCLUSIVE: %s", reason)
	report, err := os.OpenFile(os.Getenv(reportEnv), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
	if err == nil {
		defer report.Close()
		_, err = fmt.Fprintf(report, "%s: %s\n", tb.Name(), reason)
	}
	if err != nil {
		tb.Errorf("recording an inconclusive result in $%s: %v", reportEnv, err)
	}
}

// Timing takes the place of *testing.T in assertions that hold only on a responsive
// machine. A failed assertion is inconclusive if the process has stalled since [Begin],
// and fails the test otherwise. Never use it for a safety property.
type Timing struct {
	tb      testing.TB
	stalled func() time.Duration
}

// Begin starts watching for stalls. Call it just before the timed step.
func Begin(tb testing.TB) *Timing {
	tb.Helper()
	Only(tb)
	return &Timing{tb, testbed.Stalls(tb)}
}

// Errorf reports a failed assertion.
func (t *Timing) Errorf(format string, args ...any) {
	t.tb.Helper()
	message := fmt.Sprintf(format, args...)
	if stalled := t.stalled(); stalled > 0 {
		Inconclusive(t.tb, fmt.Sprintf("the machine stalled for %v: %s", stalled.Round(time.Millisecond), message))
		return
	}
	t.tb.Error(message)
}

// FailNow stops the test after [Timing.Errorf]. A test that has failed stays failed.
func (t *Timing) FailNow() { t.tb.SkipNow() }
