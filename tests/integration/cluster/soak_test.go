package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/node"
)

// A workload is three clients that contend for some names. An overlap or a fencing token that does
// not increase fails the test.
type workload struct {
	t       *testing.T
	clients []*testClient
	stop    func()

	mu    sync.Mutex
	locks map[string]*lockHistory // the values are guarded by mu
}

type lockHistory struct {
	latest *redlock.Lock
	grants int
	errs   []error
}

func startWorkload(t *testing.T, opts redlock.Options, ttl time.Duration, names []string, urls ...string) *workload {
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	w := &workload{t: t, locks: map[string]*lockHistory{}, stop: func() { cancel(); workers.Wait() }}
	for _, name := range names {
		w.locks[name] = &lockHistory{}
	}
	for range 3 {
		client := openClient(t, opts, urls...)
		w.clients = append(w.clients, client)
		for _, name := range names {
			workers.Go(func() {
				for ctx.Err() == nil {
					w.takeTurn(ctx, client, name, ttl)
				}
			})
		}
	}
	t.Cleanup(w.stop)
	w.waitForGrants(names, 10)
	return w
}

func (w *workload) takeTurn(ctx context.Context, client *testClient, name string, ttl time.Duration) {
	history := w.locks[name]
	lock, err := client.Acquire(ctx, name, ttl)
	if err == nil {
		w.mu.Lock()
		if previous := history.latest; previous != nil {
			assert.Error(w.t, previous.Err(), "%s has two holders", name)
			assert.True(w.t, lock.Fence() == 0 || lock.Fence() > previous.Fence(), "token %d follows %d", lock.Fence(), previous.Fence())
		}
		history.latest = lock
		history.grants++
		w.mu.Unlock()
		time.Sleep(5 * time.Millisecond) // the critical section
		err = errors.Join(lock.Extend(ctx, ttl), lock.Release(context.WithoutCancel(ctx)))
	}
	if err != nil && ctx.Err() == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		history.errs = append(history.errs, err)
	}
}

// waitForGrants waits until each name has been granted n more times.
func (w *workload) waitForGrants(names []string, n int) {
	w.t.Helper()
	grants := func(name string) int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.locks[name].grants
	}
	for _, name := range names {
		want := grants(name) + n
		waitUntil(w.t, name+" is granted", func() bool { return grants(name) >= want })
	}
}

func TestSoakReshardingUnderContentionPreservesLocksAndTokenOrder(t *testing.T) {
	soak.Only(t)
	c := startCluster(t, clusterConfig{})
	c.addMaster()
	opts := redlock.Options{Fencing: true, NodeTimeout: 2 * time.Second}
	keeper := openClient(t, opts, c.url())
	const slots = 40 // redis-cli moves a master's lowest slots
	var names []string
	var held []*redlock.Lock
	for i := 0; len(names) < 6; i++ {
		if name := fmt.Sprint("job", i); cluster.Slot(name) < slots {
			names = append(names, name)
			keeper.raiseFence(name)
			held = append(held, keeper.hold("{"+name+"}held"))
			require.NoError(t, held[len(held)-1].KeepAlive(redlock.KeepAliveOptions{Every: 20 * time.Millisecond}))
			for j := range 200 { // Other keys keep the slot half moved for longer.
				c.masters[0].Do("SET", fmt.Sprintf("{%s}%d", name, j), "data")
			}
		}
	}

	w := startWorkload(t, opts, 20*time.Second, names, c.url())
	for i := range 2 * len(c.masters) {
		from, to := c.masters[i%len(c.masters)], c.masters[(i+1)%len(c.masters)]
		output, err := exec.Command("redis-cli", "--cluster", "reshard", from.String(), "--cluster-from", from.id, "--cluster-to", to.id,
			"--cluster-slots", fmt.Sprint(slots), "--cluster-pipeline", "1", "--cluster-yes").CombinedOutput()
		require.NoError(t, err, "%s", output)
		w.waitForGrants(names, 10)
	}
	c.masters[3].Down() // The added master has no slots left.
	w.waitForGrants(names, 10)
	w.stop()

	for i, name := range names {
		assert.Empty(t, w.locks[name].errs)
		assert.NoError(t, held[i].Release(t.Context()))
	}
	for _, client := range append(w.clients, keeper) {
		assert.Empty(t, client.states())
	}
	assert.NotEmpty(t, c.masters[0].info("errorstat_ASK"), "no request met a migration")
}

func TestSoakShardResumesWithinASecondOfAnAutomaticFailover(t *testing.T) {
	soak.Only(t)
	for fault, inject := range faults {
		for _, clusters := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s in 1 of %d", fault, clusters), func(t *testing.T) {
				checkAutomaticFailover(t, clusters, inject)
			})
		}
	}
}

// One of three Clusters is down, so every extension needs the shard that fails over.
func TestSoakAKeptAliveLockWithABareQuorumSurvivesAFailover(t *testing.T) {
	soak.Only(t)
	const ttl = 10 * time.Second
	for fault, inject := range faults {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			failing := clusterConfig{replicas: 1, args: []string{"--cluster-node-timeout", "1500"}}
			clusters := startClusters(t, failing, clusterConfig{masters: 1}, clusterConfig{masters: 1})
			c, timing := clusters[0], soak.Begin(t)
			client, err := redlock.Open([]string{c.url(), clusters[1].url(), clusters[2].url()}, nil)
			require.NoError(t, err)
			defer client.Close()
			clusters[2].masters[0].Down()

			kept, err := client.TryAcquire(t.Context(), c.nameIn(0, "kept"), ttl)
			require.NoError(timing, err)
			require.NoError(t, kept.KeepAlive(redlock.KeepAliveOptions{Every: time.Second})) // some extensions must fail
			waitUntil(t, "the replica has the lock", func() bool { return c.replicas[0].Do("DBSIZE") == int64(1) })

			inject(c.masters[0])
			defer c.masters[0].Down() // a hung server would delay the cleanup
			c.waitForPromotion()
			promoted := time.Now()
			waitUntil(t, "the lock is extended or lost", func() bool { return kept.Remaining() > ttl-time.Second || kept.Err() != nil })
			t.Log("extended", time.Since(promoted), "after the promotion")

			assert.NoError(timing, kept.Err())
			assert.Contains(timing, c.replicas[0].Do("GET", kept.Name()), kept.Token())
		})
	}
}

func checkAutomaticFailover(t *testing.T, clusters int, inject func(*server)) {
	c, urls := startWithReplica(t, clusters, "--cluster-node-timeout", "2000")
	names := []string{c.nameIn(0, "job"), c.nameIn(1, "job"), c.nameIn(2, "job")}
	unaffected := names
	if clusters == 1 {
		unaffected = names[1:]
	}
	// Neither the backoff, nor a lock that the replica has copied, may delay the recovery. A short
	// TCPKeepAlive lets the idle client count as idle after a second.
	opts := redlock.Options{NodeTimeout: 250 * time.Millisecond, RetryMax: 100 * time.Millisecond, TCPKeepAlive: 6 * time.Second}
	idle := openClient(t, opts, urls[0])
	idle.cycle(c.nameIn(0, "idle"))
	timing := soak.Begin(t)
	w := startWorkload(t, opts, 2*time.Second, names, urls...)

	inject(c.masters[0])
	defer c.masters[0].Down() // a hung server would delay the cleanup
	w.waitForGrants(unaffected, 10)
	assert.Equal(timing, "slave", c.replicas[0].info("role"), "the other shards granted locks only after the failover")
	c.waitForPromotion()
	promoted := time.Now()
	waitUntil(t, "the replica grants the lock", func() bool { return c.replicas[0].Do("EXISTS", names[0]) == int64(1) })
	w.waitForGrants(names[:1], 1)
	t.Log("resumed after", time.Since(promoted))
	assert.Less(timing, time.Since(promoted), time.Second)
	assert.NoError(timing, idle.try(c.nameIn(0, "first call")))

	w.waitForGrants(names, 50)
	w.stop()
	if errs := w.locks[names[0]].errs; len(errs) > 0 && hadBareQuorum(errs[0]) {
		t.Logf("the holder at the time of the fault had a bare quorum: %v", errs[0])
		w.locks[names[0]].errs = errs[1:]
	}
	for _, name := range unaffected {
		assert.Empty(timing, w.locks[name].errs)
	}
	for _, client := range w.clients {
		assert.Equal(timing, faultyThenUp, client.states())
	}
}

// hadBareQuorum reports whether an extension failed because a healthy node lacks the holder's key.
// If a contender has taken one of three nodes, the lock cannot survive the failure of another node,
// whether or not that node is a Cluster.
func hadBareQuorum(err error) bool {
	failure, ok := errors.AsType[*redlock.QuorumError](err)
	return ok && failure.Op == "extend" && slices.ContainsFunc(failure.Nodes, func(n redlock.NodeResult) bool {
		return n.Vote == node.VoteAbsent || n.Vote == node.VoteForeign
	})
}

// The guard has to outlast the 2 s for which a restarted master refuses writes.
func TestSoakRestartGuardRefusesOnlyTheNamesOfTheRestartedShard(t *testing.T) {
	soak.Only(t)
	const guard = 6 * time.Second
	c := startCluster(t, clusterConfig{})
	client := openClient(t, redlock.Options{RestartGuard: guard, NodeTimeout: time.Second}, c.url())
	try := func(shard int) error {
		return client.TryDo(t.Context(), c.nameIn(shard, "job"), guard, func(context.Context, *redlock.Lock) error { return nil })
	}
	waitUntil(t, "every shard votes", func() bool { return errors.Join(try(0), try(1), try(2)) == nil })

	timing := soak.Begin(t)
	c.masters[0].Up()
	c.waitUntilFormed()
	require.ErrorIs(timing, try(0), redlock.ErrRestarted)
	changes := len(client.states())
	for range 20 {
		require.NoError(timing, errors.Join(try(1), try(2)))
		require.ErrorIs(timing, try(0), redlock.ErrRestarted)
	}
	assert.Empty(timing, client.states()[changes:], "health flaps")
	assert.NotEqual(timing, redlock.NodeUp, client.Health()[0].State)
	waitUntil(t, "the restarted shard votes", func() bool { return try(0) == nil })
	assert.Equal(t, redlock.NodeUp, client.Health()[0].State)
}
