package cluster_test

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

// A startFunc starts a server on the given port, and returns when the server accepts writes.
type startFunc func(t *testing.T, port int) *server

// strangers are the kinds of server that would grant a lock at the address of a master.
var strangers = map[string]startFunc{
	"a standalone server": func(t *testing.T, port int) *server {
		return &server{Server: fixture.StartProcesses(t, 1, process.Config{Port: port})[0]}
	},
	"another Cluster": func(t *testing.T, port int) *server {
		return startCluster(t, clusterConfig{masters: 1, port: port}).masters[0]
	},
}

// yieldAddress saves the server's data, kills it, and starts another server on its port.
func (s *server) yieldAddress(t *testing.T, start startFunc) *server {
	port, err := strconv.Atoi(s.port)
	require.NoError(t, err)
	s.Do("SAVE")
	s.Down()
	return start(t, port)
}

func assertUnused(t *testing.T, stranger *server) {
	t.Helper()
	assert.NotRegexp(t, `cmdstat_(set|get|eval|evalsha|scan|subscribe):`, stranger.text("INFO", "commandstats"))
}

func TestAServerThatTakesAMastersAddressGetsNoVote(t *testing.T) {
	t.Parallel()
	for kind, start := range strangers {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, clusterConfig{})
			name, moved := c.nameIn(0, "job"), c.masters[0]
			lock := openClient(t, redlock.Options{}, c.url()).hold(name)

			// The address belongs to the only seed, to one of two seeds, or to no seed.
			var idle []*testClient
			var busy []*rival
			for _, url := range []string{clusterURL(moved), c.url(), clusterURL(c.masters[1])} {
				client := openClient(t, redlock.Options{}, url)
				require.ErrorIs(t, client.try(name), redlock.ErrHeld)
				idle, busy = append(idle, client), append(busy, startRival(t, url, name))
			}

			stranger := moved.yieldAddress(t, start)
			for _, r := range busy {
				r.await(redlock.ErrNoQuorum)
			}

			c.masters[0] = c.startServer(moved.Process.Dir())
			c.waitUntilFormed()
			for _, s := range c.masters[1:] {
				waitUntil(t, "the new address is known", func() bool { return s.redirects(name, c.masters[0]) })
			}
			for _, client := range idle {
				assert.ErrorIs(t, client.try(name), redlock.ErrHeld, "the first call finds the real master")
			}
			for _, r := range busy {
				r.await(redlock.ErrHeld)
			}
			if kind == "a standalone server" { // for another Cluster, see TestSoakSeedsOfDifferentClustersGiveNoVote
				fresh := openClient(t, redlock.Options{}, clusterURL(stranger, c.masters[1]))
				assert.ErrorIs(t, fresh.try(name), redlock.ErrHeld)
			}
			assert.NoError(t, lock.Extend(t.Context(), longTTL))
			assertUnused(t, stranger)
		})
	}
}

// A rival keeps trying to acquire a lock that is held. The test fails if it succeeds.
type rival struct {
	t      *testing.T
	latest atomic.Pointer[error] // the result of the latest attempt
}

func startRival(t *testing.T, url, name string) *rival {
	r, client := &rival{t: t}, openClient(t, redlock.Options{}, url)
	ctx, cancel := context.WithCancel(t.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx.Err() == nil && !t.Failed() {
			err := client.try(name)
			assert.Error(t, err, "the lock has two holders")
			r.latest.Store(&err)
			time.Sleep(10 * time.Millisecond) // leaves CPU time for the other tests
		}
	})
	t.Cleanup(func() {
		cancel()
		loop.Wait()
	})
	r.await(redlock.ErrHeld)
	return r
}

// await waits until a further attempt fails with the given error, or the test has failed.
func (r *rival) await(want error) {
	r.t.Helper()
	before := r.latest.Load()
	waitUntil(r.t, "an attempt fails with "+want.Error(), func() bool {
		latest := r.latest.Load()
		return r.t.Failed() || latest != before && errors.Is(*latest, want)
	})
}

func TestAClusterThatIsRebuiltBehindItsSeedWorks(t *testing.T) {
	t.Parallel()
	old := startCluster(t, clusterConfig{})
	name := old.nameIn(2, "job")
	client := openClient(t, redlock.Options{}, clusterURL(old.masters[0]))
	client.cycle(name)

	for _, s := range old.masters[1:] {
		s.Down()
	}
	rebuilt := old.masters[0].yieldAddress(t, strangers["another Cluster"])
	client.hold(name)
	assert.EqualValues(t, 1, rebuilt.Do("EXISTS", name))
}

// This is a soak test because a new client compares only the seeds that reply within 500 ms of the first.
func TestSoakSeedsOfDifferentClustersGiveNoVote(t *testing.T) {
	soak.Only(t)
	program, awaitBuild := buildCommand(t)
	c := startCluster(t, clusterConfig{})
	stranger := c.masters[0].yieldAddress(t, strangers["another Cluster"])
	url := clusterURL(stranger, c.masters[1])
	awaitBuild()

	timing := soak.Begin(t)
	require.ErrorContains(timing, openClient(t, redlock.Options{}, url).try("job"), "belong to different Clusters")
	status, output := commandLine{t, program, []string{url}}.run("run", "job", "true")
	require.Equal(timing, 69, status, output)
	assert.Contains(t, output, "belong to different Clusters")
	assertUnused(t, stranger)
}
