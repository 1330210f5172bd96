package upgrade

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// writers has the first commit of each stored format. Never replace a commit with a later commit,
// because users can still have the data of the first.
var writers = []source{
	{name: "e71536b", format: 1},
	{name: "2e577bd", format: 2},
	{name: "b99e3e6", format: 3},
	{name: "301a50e", format: 3, hasOnce: true}, // package once is newer than its format
	{name: "ed338729", format: 4, hasOnce: true},
	{name: "5338f82b", format: 5, hasOnce: true},
}

// redisClusterFormat is the stored format that introduced the keys of a Redis Cluster.
const redisClusterFormat = 4

// In each of these tests, an old version stores data and stops, and then the current version reads
// that data. The old version never reads what the current version has written.
var storedData = []struct {
	name           string
	format         int // the stored format that introduced the data
	test           featureTest
	needsOnce      bool // the writer must have package once
	onRedisCluster bool // the test also runs on a Redis Cluster
}{
	{name: "locks", format: 1, test: testStoredLocks, onRedisCluster: true},
	{name: "queues", format: 2, test: testStoredQueues, onRedisCluster: true},
	{name: "hold markers", format: 2, test: testStoredHoldMarkers},
	{name: "fencing counters", format: 2, test: testStoredCounters, onRedisCluster: true},
	{name: "guard table", format: 2, test: testGuardTable},
	{name: "once records", format: 2, test: testOnceRecords, onRedisCluster: true},
	{name: "switch to periods", format: 2, test: testSwitchToPeriods},
	{name: "period records", format: 3, test: testPeriodRecords},
	{name: "status of period records", format: 3, test: testStatusOfStoredRecords},
	{name: "period records in package once", format: 3, test: testStoredRecordsInGo},
	{name: "records of package once", format: 3, test: testGoRecords, needsOnce: true},
	{name: "status of records of package once", format: 3, test: testStatusOfStoredGoRecords, needsOnce: true},
	{name: "locks of periods", format: 3, test: testStoredPeriodLocks},
	{name: "tickets", format: 3, test: testStoredTickets},
	{name: "unlock markers", format: 3, test: testStoredUnlockMarkers},
	{name: "attempts", format: 4, test: testAttempts, onRedisCluster: true},
	{name: "attempt limits", format: 4, test: testStoredAttemptLimits},
	{name: "skips", format: 4, test: testSkips},
	{name: "start failures", format: 5, test: testStoredStartFailures},
}

func TestTheCurrentVersionReadsEveryStoredFormat(t *testing.T) {
	process.Need(t)
	current := buildVersion(t, unreleased)
	standalone, redisCluster := startCluster(t), startRedisCluster(t)

	t.Run("values of format 5", func(t *testing.T) { testValuesOfFormat5(t, standalone, current) })

	for _, writer := range writers {
		t.Run(writer.name, func(t *testing.T) {
			old := buildVersion(t, writer)
			for _, data := range storedData {
				if data.format > writer.format || (data.needsOnce && !writer.hasOnce) {
					continue
				}

				t.Run(data.name, func(t *testing.T) { data.test(t, standalone.reset(t), old, current) })
				if data.onRedisCluster && writer.format >= redisClusterFormat {
					t.Run("Redis Cluster/"+data.name, func(t *testing.T) { data.test(t, redisCluster.reset(t), old, current) })
				}
			}
		})
	}
}

func testStoredLocks(t *testing.T, c *cluster, old, current version) {
	holder := c.startClient(old, clientOptions{owner: "holder"})
	holder.must("acquire job")
	c.awaitOwner("job", holder.owner, len(c.nodes))
	require.NoError(t, holder.Kill())

	reader := c.startClient(current, clientOptions{owner: "reader"})
	assert.Equal(t, "held by holder", reader.call("try job"))
	assert.Equal(t, "owner=holder finished=false", reader.call("look job"))
}

func testStoredQueues(t *testing.T, c *cluster, old, current version) {
	for _, name := range lockNames {
		oldHolder := c.startClient(old, clientOptions{owner: "old-holder"})
		oldHolder.must("acquire " + name)
		c.awaitOwner(name, oldHolder.owner, len(c.nodes))
		require.NoError(t, oldHolder.Kill())

		// A release skips a waiter that has disconnected, so this waiter is paused instead of killed.
		first := c.startClient(old, clientOptions{owner: "first"})
		first.send("acquire " + name)
		c.awaitQueue(name, 1)
		require.NoError(t, first.Pause())

		// The old lock expires, and a current client overtakes the paused waiter.
		for _, node := range c.nodes {
			require.NoError(t, node.Del(t.Context(), keyPrefix+name).Err())
		}
		holder := c.startClient(current, clientOptions{owner: "holder"})
		holder.must("try " + name)
		c.awaitOwner(name, holder.owner, len(c.nodes))

		second := c.startClient(current, clientOptions{owner: "second"})
		second.send("acquire " + name)
		c.awaitQueue(name, 2)
		require.NoError(t, second.Pause())
		requireHandoff(t, c, name, holder, []*client{first, second})
	}
}

func testStoredHoldMarkers(t *testing.T, c *cluster, old, current version) {
	holder := c.startClient(old, clientOptions{owner: "holder"})
	holder.must("hold job")
	c.awaitOwner("job", holder.owner, len(c.nodes))
	holder.must("release")
	c.awaitOwner("job", holder.owner, 0)
	require.NoError(t, holder.Kill())

	reader := c.startClient(current, clientOptions{owner: "reader"})
	assert.Equal(t, "owner=holder finished=true", reader.call("look job"))
	assert.Equal(t, "held by holder (finished)", reader.call("try job"))
}

func testStoredCounters(t *testing.T, c *cluster, old, current version) {
	writer := c.startClient(old, clientOptions{owner: "writer", fencing: true})
	last := map[string]int64{}
	for _, name := range lockNames {
		writer.must(fmt.Sprint("raise ", name, " ", futureToken))
		writer.must("acquire " + name)
		last[name] = writer.fence()
		require.Greater(t, last[name], futureToken, name)
		writer.must("release")
		c.awaitOwner(name, writer.owner, 0)
	}
	require.NoError(t, writer.Kill())

	reader := c.startClient(current, clientOptions{owner: "reader", fencing: true})
	for _, name := range lockNames {
		reader.must("acquire " + name)
		assert.Greater(t, reader.fence(), last[name], name)
	}
}

func testStatusOfStoredRecords(t *testing.T, c *cluster, old, current version) {
	daily, _ := today()
	c.runCLI(old, 0, "once", with(daily, "job true")...)
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0))
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0, with(daily, "job")...))

	c.runCLI(old, 1, "once", with(daily, "-keep-failed bad false")...)
	assert.Equal(t, "failed by "+old.name, c.latestPeriod(current, 1, "bad"))
}

func testStoredRecordsInGo(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(old, 0, "once", with(daily, "job true")...)
	c.runCLI(old, 1, "once", with(daily, "-keep-failed bad false")...)

	// The job "false" fails the test unless it is skipped.
	c.run(0, c.goOnceLine(current, with(daily, "-for "+id+" job false")...))
	assert.Contains(t, c.run(1, c.goOnceLine(current, with(daily, "-for "+id+" bad true")...)), "recorded as failed")
}

func testStatusOfStoredGoRecords(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.run(0, c.goOnceLine(old, with(daily, "-for "+id+" job true")...))
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0, "job"))
}

// The flag -held-exit 0 applies only if the holder's owner string names the same period.
func testStoredPeriodLocks(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runUntilOwner(c.commandLine(old, "once", with(daily, "job sleep 3600")...), old.name+" [period "+id+"]")

	assert.Contains(t, c.runCLI(current, 0, "once", with(daily, "-wait 0 -held-exit 0 job false")...), "the lock is held")
}

func testStoredTickets(t *testing.T, c *cluster, old, current version) {
	writer := c.startClient(old, clientOptions{owner: "writer"})
	tickets := map[string]string{}
	for _, name := range []string{"resumed", "discarded"} {
		writer.must("acquire " + name)
		c.awaitOwner(name, writer.owner, len(c.nodes))
		tickets[name] = writer.call("detach")
	}
	require.NoError(t, writer.Kill())

	reader := c.startClient(current, clientOptions{owner: "reader"})
	reader.must("resume " + tickets["resumed"])
	c.awaitOwner("resumed", reader.owner, len(c.nodes))
	reader.must("extend")

	reader.must("discard " + tickets["discarded"])
	c.awaitOwner("discarded", writer.owner, 0)
}

func testStoredUnlockMarkers(t *testing.T, c *cluster, old, current version) {
	holder := c.startClient(old, clientOptions{owner: "holder"})
	holder.must("acquire job")
	value := c.leaveUnlockMarker(old, holder)
	require.NoError(t, holder.Kill())

	requireUnlockMarker(t, c, current, value)
}

func testStoredAttemptLimits(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(old, 1, "once", with(daily, "-wait 1m -max-attempts 1 reached false")...)
	c.runCLI(old, 1, "once", with(daily, "-wait 1m -max-attempts 2 open false")...)

	c.runCLI(current, statusRecordedFailure, "once", with(daily, "-wait 1m -max-attempts 1 reached true")...)
	assert.Contains(t, c.run(1, c.goOnceLine(current, with(daily, "-for "+id+" reached true")...)), "recorded as failed")

	// The stored attempt counts, so only one more is allowed.
	c.runCLI(current, 1, "once", with(daily, "-wait 1m -max-attempts 2 open false")...)
	c.runCLI(current, statusRecordedFailure, "once", with(daily, "-wait 1m -max-attempts 2 open true")...)
}
