package skew

import (
	"testing"

	"github.com/quorumlock/redlock/internal/testbed"
)

// Need skips the test if clocks cannot be changed on this machine, or fails it if the environment
// variable REDLOCK_REQUIRE contains "process".
func Need(tb testing.TB) {
	tb.Helper()
	_, err := library()
	testbed.Need(tb, "process", err)
}
