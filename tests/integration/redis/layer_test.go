package redis_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

const (
	// bound limits every wait, so that a hang fails the test. It is well below the usual TTL of one
	// minute, so that an expired key is not mistaken for a deleted key.
	bound = fixture.Timeout

	// nodeTimeout is the NodeTimeout in tests that measure time.
	nodeTimeout = 500 * time.Millisecond

	// slack is the allowance for I/O and computation in real time.
	slack = 250 * time.Millisecond
)

// A layer is a test environment: miniredis or redis-server, with or without time limits.
type layer struct {
	name  string
	fake  bool // embedded nodes in a synctest bubble instead of redis-server
	timed bool // timeouts are short and time limits are checked

	// timing receives the assertions that depend on a time limit or on a short timeout
	// not firing. Safety assertions use the *testing.T. It is set by run.
	timing require.TestingT
}

var (
	// fakeTime checks time limits exactly. A top-level test with many callers must not call
	// t.Parallel: it would starve the tests in this process that wait for real servers.
	fakeTime = layer{name: "embedded", fake: true, timed: true}
	// functional checks results on real servers, however long they take.
	functional = layer{name: "process"}
	// realTime checks time limits on real servers. Only soak tests can use it.
	realTime = layer{name: "process", timed: true}
)

// run calls test on the layer. In fake time, test cannot start subtests.
func (l layer) run(t *testing.T, test func(*testing.T, layer)) {
	if l.fake {
		synctest.Test(t, func(t *testing.T) {
			// Fake time stops after the last cleanup, so let delayed I/O finish first.
			t.Cleanup(func() { time.Sleep(time.Second) })
			l.timing = t
			test(t, l)
		})
		return
	}
	l.timing = t
	if l.timed {
		l.timing = soak.Begin(t)
	}
	process.Need(t)
	test(t, l)
}

// subtest runs test on the layer as a parallel subtest.
func (l layer) subtest(t *testing.T, name string, test func(*testing.T, layer)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		l.run(t, test)
	})
}

// onLayers runs test on each of the layers in turn.
func onLayers(t *testing.T, test func(*testing.T, layer), layers ...layer) {
	for _, l := range layers {
		t.Run(l.name, func(t *testing.T) { l.run(t, test) })
	}
}

// onEachLayer runs test on the two layers that do not depend on the machine's speed.
func onEachLayer(t *testing.T, test func(*testing.T, layer)) {
	onLayers(t, test, fakeTime, functional)
}

// onEachLayerAtOnce is like onEachLayer but runs in parallel with other tests.
func onEachLayerAtOnce(t *testing.T, test func(*testing.T, layer)) {
	t.Parallel()
	onEachLayer(t, test)
}

// start starts n nodes that are stopped when the test ends.
func (l layer) start(tb testing.TB, n int) []master {
	tb.Helper()
	if l.fake {
		return startEmbedded(tb, n)
	}
	return startServers(tb, n, process.Config{})
}

// timeout returns d on a timed layer. Otherwise it returns the long timeout in the constant bound.
func (l layer) timeout(d time.Duration) time.Duration {
	if l.timed {
		return d
	}
	return bound
}

// limit is like timeout but adds slack in real time.
func (l layer) limit(d time.Duration) time.Duration {
	if l.fake {
		return d
	}
	return l.timeout(d + slack)
}

// workload returns n in a soak test and a fifth of n, rounded up, elsewhere, so that a
// slow machine is not overloaded.
func (l layer) workload(n int) int {
	if l.timed && !l.fake {
		return n
	}
	return (n + 4) / 5
}

// patient returns options with which a working node never times out.
func patient() *redlock.Options { return &redlock.Options{NodeTimeout: bound} }

// quick returns options whose timeouts are short on a timed layer.
func (l layer) quick() *redlock.Options {
	return &redlock.Options{NodeTimeout: l.timeout(nodeTimeout), ConnectTimeout: l.timeout(500 * time.Millisecond)}
}
