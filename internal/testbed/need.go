// Package testbed decides whether a test is skipped or fails when a program that it needs is
// missing. Its subpackages provide servers and networks with fault injection.
package testbed

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// requireEnv holds a comma-separated list of test layers, such as "process,docker". Tests of these
// layers fail instead of being skipped if a prerequisite is missing.
const requireEnv = "REDLOCK_REQUIRE"

// Need skips the test if err is not nil. err says why tests of the layer, such as "docker", cannot
// run here. If the environment variable REDLOCK_REQUIRE lists the layer, Need fails the test.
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
