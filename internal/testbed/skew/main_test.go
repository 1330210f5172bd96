package skew_test

import (
	"bytes"
	"fmt"
	"os"
	"runtime/pprof"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/skew"
)

// helperEnv, if set, makes the test binary call skew.New and print the library's path or the error.
const helperEnv = "REDLOCK_SKEW_HELPER"

// TestMain fails the run if a strobe goroutine has leaked.
func TestMain(m *testing.M) {
	if dir := os.Getenv(helperEnv); dir != "" {
		runHelper(dir)
	}
	code := m.Run()
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	if bytes.Contains(stacks.Bytes(), []byte("internal/testbed/skew.(")) {
		fmt.Printf("left behind:\n%s", stacks.String())
		code = 1
	}
	os.Exit(code)
}

func runHelper(dir string) {
	c, err := skew.New(dir)
	if err != nil {
		fmt.Print(err)
		os.Exit(1)
	}
	library, _ := c.Files()
	fmt.Print(library)
	if err := c.Close(); err != nil {
		os.Exit(2)
	}
	os.Exit(0)
}

// hangGuard limits the wait for an event that must happen.
const hangGuard = time.Minute

func newControl(t *testing.T) *skew.Control {
	t.Helper()
	skew.Need(t)
	c, err := skew.New(t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}

// start returns a server and the control of its clock.
func start(t *testing.T) (*process.Server, *skew.Control) {
	t.Helper()
	c := newControl(t)
	return process.Nodes(t, 1, process.Config{Env: c.Env()})[0], c
}

// requireOffset asserts that the server's measured clock offset matches c.Offset, within the
// measurement error.
func requireOffset(t *testing.T, server *process.Server, c *skew.Control) {
	t.Helper()
	low := c.Offset()
	offset, plusMinus, err := skew.Offset(server.Addr())
	require.NoError(t, err)
	high := c.Offset()
	// If the rate is not 1, the offset changes during the measurement.
	low, high = min(low, high), max(low, high)
	require.GreaterOrEqual(t, offset, low-plusMinus-slack)
	require.LessOrEqual(t, offset, high+plusMinus+slack)
}

// slack allows for the microsecond resolution of TIME.
const slack = 2 * time.Microsecond

// pttl returns the remaining TTL of the key "k".
func pttl(t *testing.T, server *process.Server) time.Duration {
	t.Helper()
	left, err := server.PTTL("k")
	require.NoError(t, err)
	return left
}

func set(t *testing.T, server *process.Server, ttl time.Duration) {
	t.Helper()
	_, err := server.Do("SET", "k", "v", "PX", fmt.Sprint(ttl.Milliseconds()))
	require.NoError(t, err)
}
