// Package testbed says which tests must run. The packages below it have servers and
// networks that misbehave.
//
// To test your own lock, use [github.com/quorumlock/redlock/chaos/harness].
package testbed

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// requireEnv names the layers, separated by commas, whose tests must run: a machine
// that lacks something for them fails instead of skipping.
const requireEnv = "REDLOCK_REQUIRE"

// Need skips the test if err, the reason why the layer cannot run here, is not nil. It
// fails the test instead if the environment variable REDLOCK_REQUIRE contains the layer.
func Need(tb testing.TB, layer string, err error) {
	tb.Helper()
	required := os.Getenv(requireEnv)
	switch {
	case err == nil:
	case slices.Contains(strings.Split(required, ","), layer):
		tb.Fatalf("%v (%s=%s)", err, requireEnv, required)
	default:
		tb.Skipf("%v", err)
	}
}
