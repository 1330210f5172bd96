package holder_test

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/once"
)

func TestInspectShowsTheLatestRecordsOfAJob(t *testing.T) {
	f := newFleet(t, 3)
	require.NoError(t, f.servers[0].Stop())
	for job, ids := range map[string][]string{"a*": {"2025-06-29", "2025-06-28"}, "ab": {"2025-06-30"}} {
		job, err := once.New(f.client, job, once.Day, &once.Options{TTL: time.Hour})
		require.NoError(t, err)
		for _, id := range ids {
			require.NoError(t, job.DoFor(t.Context(), id, func(context.Context, once.Period, *redlock.Lock) error { return nil }))
		}
	}
	f.putKey("p:a*#done", strings.Repeat("0", 40)+"/done web 2025-06-01T00:00:00Z failed", time.Hour)

	_, out, _ := f.run("inspect", "a*")
	assert.Regexp(t, `\na\* +free .*\na\*#done +failed .*\na\*#done:2025-06-29 +done .* 2/3 .*\n$`, out)
	status, _, _ := f.run("inspect", "-q", "a*")
	assert.Zero(t, status, "a record does not block the lock")

	type lock struct {
		Name    string
		Records []lock
	}
	var seen struct{ Locks []lock }
	_, out, _ = f.run("inspect", "-json", "ab", "c")
	require.NoError(t, json.Unmarshal([]byte(out), &seen))
	assert.Equal(t, []lock{{"ab", []lock{{Name: "ab#done:2025-06-30"}}}, {Name: "c"}}, seen.Locks)
}

func TestInspectAllListsLocksFirstAndSummarizesRecordsOnlyInTheTable(t *testing.T) {
	f := newFleet(t, 1)
	f.fillDays(2, 2)
	f.hold() // the lock's name sorts after the job names

	status, out, errs := f.run("inspect", "-all")
	assert.Zero(t, status)
	assert.Regexp(t, `^NAME .*\n`+name+` +held .*\njob1#done:\S+ +done .*\njob2#done:\S+ +done .*\n$`, out)
	assert.Regexp(t, "198; see:\nredlock status ", errs)

	var seen struct{ Locks []struct{ Name string } }
	status, out, errs = f.run("inspect", "-all", "-json")
	assert.Zero(t, status)
	assert.Empty(t, errs)
	require.NoError(t, json.Unmarshal([]byte(out), &seen))
	assert.Len(t, seen.Locks, 201)
	assert.NotContains(t, out, "#try:")
}

func TestInspectAllSendsAFewCommandsPerJob(t *testing.T) {
	const jobs = 100
	f := newFleet(t, 1)
	f.fillDays(jobs, 0)
	f.do(0, "CONFIG", "RESETSTAT")

	status, out, errs := f.run("inspect", "-all")
	assert.Zero(t, status)
	assert.Equal(t, jobs, strings.Count(out, "#done:"))
	assert.Contains(t, errs, "older records not shown: 9900;")
	assert.Less(t, f.calls("scan")+f.calls("eval")+f.calls("evalsha")+f.calls("zrange"), 5*jobs)
}

func TestInspectAllDoesNotCopyAnApplicationsLargeValue(t *testing.T) {
	f := newFleet(t, 1)
	f.do(0, "SET", "p:page", strings.Repeat("x", 1<<20), "EX", "3600")
	f.do(0, "CONFIG", "RESETSTAT")

	status, out, _ := f.run("inspect", "-all")
	assert.Zero(t, status)
	assert.NotContains(t, out, "page")
	assert.Zero(t, f.calls("get"))
}

func TestAKeyThatTheUserMayNotReadLeavesTheOtherRowsOfInspectAllUnchanged(t *testing.T) {
	f := newFleet(t, 1)
	f.fillDays(1, 0)
	f.set(0, "p:denied", "data")
	f.do(0, "ACL", "SETUSER", "default", "resetkeys", "~p:job*")

	status, out, _ := f.run("inspect", "-all")
	assert.Equal(t, 77, status)
	assert.Regexp(t, `^NAME .*\ndenied +unknown .*\njob1#done:\S+ +done .*\n$`, out)
}

func TestInspectSaysThatTheSearchForRecordsReachedItsTimeLimit(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	slow, err := proxy.Start(f.servers[0].Addr(), 1)
	require.NoError(t, err)
	defer slow.Close()
	slow.Add(proxy.Fault{Kind: proxy.DropReply, Commands: []string{"SCAN"}})

	// The search's limit is the node timeout, which must be generous for the other reads.
	printed, err := f.command("inspect", "-nodes", slow.Addr(), "-node-timeout", "10s", "-retry-for", limit.String(), "job").CombinedOutput()
	require.NoError(t, err, "%s", printed)
	assert.Regexp(t, `job +free`, string(printed))
	assert.Contains(t, string(printed), "reached its time limit of 10s")
	assert.NotRegexp(t, "quorum|doctor", string(printed))
}

func TestInspectPointsToStatusForAPeriodWithoutARecord(t *testing.T) {
	f := newFleet(t, 1)
	require.True(t, f.finish(f.client))
	status, out, errs := f.run("inspect", "job#done:yesterday")
	assert.Zero(t, status)
	assert.Regexp(t, "job#done:yesterday +free", out)
	assert.Contains(t, errs, "redlock status 'job'")

	for name, want := range map[string]int{"job": 0, "job#done:yesterday": 0, "job#done:2025-06-28": 75} {
		status, out, errs = f.run("inspect", "-q", name)
		assert.Equal(t, want, status, name)
		assert.Empty(t, out+errs)
	}
}

// unlockRecord runs redlock unlock for a record.
func (f *fleet) unlockRecord(name, value string) (status int, errs string) {
	f.Helper()
	status, _, errs = f.run("unlock", name, "-token", value, "-yes", "-reason", "a test")
	return status, errs
}

func TestTheLongestRecordIsShownWithoutItsExpiryAndCanBeDeleted(t *testing.T) {
	f := newFleet(t, 3)
	const name = "job#done:2025-06-28"
	require.True(t, f.finish(f.open(strings.Repeat("w", redlock.MaxOwner))))
	value := f.values("p:" + name)[0]
	require.Contains(t, value, " [expires ")
	require.Len(t, value, 41+redlock.MaxOwner)

	const shown = `done w+ \[period 2025-06-28\] \S+Z`
	_, out, _ := f.run("inspect", "job")
	assert.Regexp(t, name+" +done +"+shown+" +3/3", out)
	var seen struct {
		Locks []struct{ Holder, Value string }
	}
	_, out, _ = f.run("inspect", "-json", name)
	require.NoError(t, json.Unmarshal([]byte(out), &seen))
	assert.Regexp(t, "^"+shown+"$", seen.Locks[0].Holder)
	assert.Equal(t, value, seen.Locks[0].Value)

	status, errs := f.unlockRecord(name, value)
	assert.Zero(t, status)
	assert.Regexp(t, "^"+shown+" is recorded on 3 of 3", errs)
	assert.True(t, f.finish(f.client))
}

func TestAnExpiredRecordIsDoneOnlyOnAQuorum(t *testing.T) {
	f := newFleet(t, 3)
	for i, want := range []string{"leftover", "done"} {
		f.set(i, "p:job#done", fleettest.KeepRecord(time.Now().Add(-time.Hour).Truncate(24*time.Hour)))
		_, out, _ := f.run("inspect", "job#done")
		assert.Regexp(t, "job#done +"+want, out)
	}
}

func TestUnlockOfARecordNamesEveryNodeThatMayStillHaveARecord(t *testing.T) {
	f := newFleet(t, 5)
	other := fleettest.KeepRecord(time.Now().Add(time.Hour))
	f.putKey("p:job#done", fleettest.OldKeepRecord, time.Hour)
	f.set(2, "p:job#done", other)
	require.NoError(t, f.servers[0].Stop())
	require.NoError(t, f.servers[1].Stop())
	status, errs := f.unlockRecord("job#done", fleettest.OldKeepRecord)
	assert.Zero(t, status)
	assert.Contains(t, errs, "Node "+f.servers[0].Addr()+" failed")
	assert.Contains(t, errs, "Node "+f.servers[1].Addr()+" failed")
	assert.Contains(t, errs, "Node "+f.servers[2].Addr()+" has another record")
	assert.Contains(t, errs, "-token '"+other+"'")
	assert.Equal(t, []string{other, "", ""}, f.values("p:job#done"))
}

func TestUnlockFailsIfANodeRefusesToDeleteTheRecord(t *testing.T) {
	f := newFleet(t, 3)
	f.putKey("p:job#done", fleettest.OldKeepRecord, time.Hour)
	f.do(1, "CONFIG", "SET", "min-replicas-to-write", "1")
	for range 2 { // the second time, only that node has the record
		status, errs := f.unlockRecord("job#done", fleettest.OldKeepRecord)
		assert.Equal(t, 75, status)
		assert.Contains(t, errs, "node "+f.servers[1].Addr()+" still has the record")
	}
}

func TestForgetFailsIfANodeRefusesToDeleteAKey(t *testing.T) {
	f := newFleet(t, 3)
	f.putKey("p:job#done", fleettest.OldKeepRecord, time.Hour)
	f.do(1, "CONFIG", "SET", "min-replicas-to-write", "1")
	status, _, errs := f.run("forget", "-yes", "-force", "job")
	assert.Equal(t, 69, status)
	assert.Regexp(t, "node "+f.servers[1].Addr()+" has failed: .*NOREPLICAS", errs)

	f.do(1, "CONFIG", "SET", "min-replicas-to-write", "0")
	status, _, _ = f.run("forget", "-yes", "-force", "job")
	assert.Zero(t, status)
	assert.Equal(t, []string{"", "", ""}, f.values("p:job#done"))
}
