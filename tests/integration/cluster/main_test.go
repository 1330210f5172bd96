package cluster_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/testenv"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// longTTL is long enough that no lock expires during a test.
const longTTL = 10 * time.Minute

func TestMain(m *testing.M) {
	testenv.Clear()

	// Most of a test's time is spent waiting for its Cluster to form. The command line can override this.
	_ = flag.Set("test.parallel", "16")
	code := m.Run()
	if leaked := leakedGoroutines(); code == 0 && leaked != "" {
		fmt.Fprintf(os.Stderr, "still running after all tests:\n%s\n", leaked)
		code = 1
	}
	os.Exit(code)
}

// leakedGoroutines waits for the library's goroutines to end, and returns all stacks if they do not.
func leakedGoroutines() string {
	// This leaves out only internal/testbed, whose goroutines wait for the servers.
	library := regexp.MustCompile(`quorumlock/redlock(\.|/internal/(jobs|lock|quote|redis|testkit|tools|wait))|redis/go-redis`)
	var stacks strings.Builder
	if fixture.Poll(fixture.Timeout, func() bool {
		stacks.Reset()
		_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		return !library.MatchString(stacks.String())
	}) {
		return ""
	}
	return stacks.String()
}

// A testClient records the health changes of its client.
type testClient struct {
	*redlock.Client
	t *testing.T

	mu      sync.Mutex
	changes []redlock.NodeHealth // guarded by mu
}

// openClient returns a client. Its default node timeout is so long that only a hung server exceeds
// it.
func openClient(t *testing.T, opts redlock.Options, urls ...string) *testClient {
	t.Helper()
	c := &testClient{t: t}
	if opts.NodeTimeout == 0 {
		opts.NodeTimeout = fixture.Timeout
	}
	opts.Trace = redlock.Traces(opts.Trace, &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.changes = append(c.changes, h)
		t.Log("health changed:", h)
	}})
	var err error
	c.Client, err = redlock.Open(urls, &opts)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// states returns the state that each health change has reported so far.
func (c *testClient) states() (states []redlock.NodeState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, change := range c.changes {
		states = append(states, change.State)
	}
	return states
}

// hold acquires a lock at the first attempt.
func (c *testClient) hold(name string, call ...redlock.CallOption) *redlock.Lock {
	c.t.Helper()
	lock, err := c.TryAcquire(c.t.Context(), name, longTTL, call...)
	require.NoError(c.t, err)
	return lock
}

// cycle acquires, extends and releases each lock.
func (c *testClient) cycle(names ...string) {
	c.t.Helper()
	for _, name := range names {
		lock := c.hold(name)
		require.NoError(c.t, lock.Extend(c.t.Context(), longTTL))
		require.NoError(c.t, lock.Release(c.t.Context()))
	}
}

// try returns the error of one attempt. The lock stays held if the attempt succeeds.
func (c *testClient) try(name string, call ...redlock.CallOption) error {
	_, err := c.TryAcquire(c.t.Context(), name, longTTL, call...)
	return err
}

// shortTimeout is a CallOption for a call that is expected to wait for its whole node timeout.
func shortTimeout(o *redlock.Options) { o.NodeTimeout = 200 * time.Millisecond }

// raiseFence moves a counter a day ahead. Otherwise tokens from the wall clock hide a lost counter.
func (c *testClient) raiseFence(name string) {
	require.NoError(c.t, c.RaiseFence(c.t.Context(), name, time.Now().Add(24*time.Hour).UnixMicro()))
}
