//go:build unix

package repair_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

// manyRecords is more records than repair copies in one batch.
const manyRecords = 300

// startWithPrefix returns three nodes whose key prefix is "p:".
func startWithPrefix(t *testing.T) *fleettest.Fleet {
	t.Helper()
	f := fleettest.Start(t, 3)
	f.Prefix = "p:"
	return f
}

// storeRecords stores a record for each of the jobs job1 to jobN.
func storeRecords(n *fleettest.Node, count int) {
	for i := range count {
		n.Set(fmt.Sprintf("p:job%d#done:2025-06-28", i+1), fleettest.OldPeriodRecord)
	}
}

// summary returns the line that "redlock repair" prints for a node.
func summary(n *fleettest.Node, records, counters int) string {
	return fmt.Sprintf("%s: records copied: %d, fencing counters raised: %d\n", n.Addr(), records, counters)
}

// captureLog returns what run writes to os.Stderr. The test must not be parallel.
func captureLog(t *testing.T, run func()) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	defer file.Close()
	original := os.Stderr
	os.Stderr = file
	defer func() { os.Stderr = original }()

	run()
	log, err := os.ReadFile(file.Name())
	require.NoError(t, err)
	return string(log)
}

func TestRepairKeepsAJobDoneWhileEveryNodeIsReplaced(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Prefix = "p:"
	d.Succeed(fleettest.Call{Job: "job"})
	var nothingCopied string
	for _, n := range d.Nodes {
		n.Forget()
		output := d.Run(0, "repair -v")
		assert.Contains(t, output.Stdout, n.Addr()+": copied job#done:"+d.ID(0)+"\n")
		assert.Contains(t, output.Stdout, n.Addr()+": copied job#try:"+d.ID(0)+"\n")
		assert.Contains(t, output.Stdout, summary(n, 2, 0))
		assert.Empty(t, output.Stderr)
		nothingCopied += summary(n, 0, 0)
	}
	assert.Equal(t, nothingCopied, d.Run(0, "repair -v").Stdout)
	assert.False(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestRepairCopiesMissingAndOutdatedAttemptsOnce(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	key := "job#try:" + d.ID(0)
	d.Fail(fleettest.Call{Job: "job"})
	outdated := d.Values(key)[0]
	d.Fail(fleettest.Call{Job: "job"})
	latest := d.Values(key)[0]
	require.NotEqual(t, outdated, latest)

	damaged := d.Nodes[1:]
	for _, damage := range [][]any{{"DEL", key}, {"SET", key, outdated, "KEEPTTL"}} {
		for _, n := range damaged {
			n.Do(damage...)
		}
		output := d.Run(0, "repair -v")
		assert.Equal(t, []string{latest, latest, latest}, d.Values(key), damage)
		for _, n := range damaged {
			assert.Contains(t, output.Stdout, n.Addr()+": copied "+key+"\n")
			left, _ := n.PTTL(key)
			assert.InDelta(t, 100*24, left.Hours(), 1, "a copy expires with the original")
		}
		assert.NotRegexp(t, `copied(:? [^0])`, d.Run(0, "repair -v").Stdout)
	}
}

func TestRepairCopiesOnlyRecordsThatCount(t *testing.T) {
	f := fleettest.Start(t, 3)
	const prefix = `[p]*?\:`
	f.Prefix = prefix
	current := fleettest.KeepRecord(time.Now().Add(24 * time.Hour))
	lock := strings.Repeat("d", 40) + "/web"
	tooLong := strings.Repeat("x", redlock.MaxName)
	copied := map[string]string{
		prefix + "old#done:2025-06-28": fleettest.OldPeriodRecord,
		prefix + "new#done":            current,
		prefix + "\x1b[2J\n#done":      current,
	}
	ignored := map[string]string{
		prefix + "old#done":        fleettest.OldKeepRecord,
		prefix + "late#done":       fleettest.KeepRecord(time.Now().Add(-time.Hour)),
		prefix + "lock#done":       lock,
		prefix + "lock#done:1":     lock,
		prefix + "foreign#done":    "done",
		prefix + "job#doneness":    current,
		prefix + tooLong + "#done": current,
		"pxx:other#done":           current,
	}
	for _, keys := range []map[string]string{copied, ignored} {
		for key, value := range keys {
			f.Nodes[0].Set(key, value)
		}
	}
	f.Nodes[1].Set(prefix+"lock#done", lock)
	f.Nodes[0].Do("HSET", prefix+"hash#done", "a", "b")

	var output fleettest.Output
	log := captureLog(t, func() { output = f.Run(0, "repair -v") })
	assert.Contains(t, output.Stdout, `copied "\x1b[2J\n#done"`)
	assert.NotRegexp(t, "[\x1b\r]", output.Stdout+output.Stderr+log)
	assert.Contains(t, log, `-keep records of older releases" records=1`)
	for key, value := range copied {
		assert.Equal(t, []string{value, value, value}, f.Values(key))
		left, _ := f.Nodes[2].PTTL(key)
		assert.InDelta(t, 60, left.Minutes(), 10, "a copy expires with the original")
	}
	assert.Equal(t, len(copied), f.Nodes[2].Len())
}

func TestRepairLeavesAnotherValueAlone(t *testing.T) {
	t.Parallel()
	f := startWithPrefix(t)
	const key = "p:job#done:2025-06-28"
	f.Nodes[0].Set(key, fleettest.OldPeriodRecord)
	f.Nodes[1].Set(key, "other")
	assert.Zero(t, f.Run(0, "repair -q"))
	assert.Equal(t, []string{fleettest.OldPeriodRecord, "other", fleettest.OldPeriodRecord}, f.Values(key))
}

func TestRepairContinuesWithoutANodeThatIsDown(t *testing.T) {
	t.Parallel()
	f := startWithPrefix(t)
	storeRecords(f.Nodes[1], manyRecords)
	f.Nodes[1].Do("HSET", "p:redlock:fences", "7", "5")
	f.Nodes[0].Stop()

	output := f.Run(69, "repair")
	assert.Equal(t, summary(f.Nodes[0], 0, 0)+summary(f.Nodes[1], 0, 0)+summary(f.Nodes[2], manyRecords, 1), output.Stdout)
	assert.Regexp(t, "^redlock: cannot scan .*connection refused.*\n$", output.Stderr)
	assert.Contains(t, output.Stderr, f.Nodes[0].Addr())
}

func TestRepairWithoutAQuorumNamesTheNodes(t *testing.T) {
	t.Parallel()
	f := startWithPrefix(t)
	storeRecords(f.Nodes[0], manyRecords)
	f.Nodes[1].Stop()
	f.Nodes[2].Stop()
	output := f.Run(69, "repair")
	assert.Contains(t, output.Stderr, "cannot scan "+f.Nodes[1].Addr())
	assert.Contains(t, output.Stderr, "cannot scan "+f.Nodes[2].Addr())
}

func TestRepairRaisesEachFencingCounterToItsHighestValue(t *testing.T) {
	t.Parallel()
	f := startWithPrefix(t)
	const key = "p:redlock:fences"
	f.Nodes[0].Do("HSET", key, "0", "9007199254740000", "4095", "9")
	f.Nodes[0].Do("HSET", key, "junk", "1", "5", "junk", "6", "99999999999999999") // no client writes these
	f.Nodes[1].Do("HSET", key, "0", "3", "4095", "10")

	output := f.Run(0, "repair")
	assert.Equal(t, summary(f.Nodes[0], 0, 1)+summary(f.Nodes[1], 0, 1)+summary(f.Nodes[2], 0, 2), output.Stdout)
	for _, n := range f.Nodes {
		assert.Equal(t, []any{"9007199254740000", "10"}, n.Do("HMGET", key, "0", "4095"))
	}
	assert.EqualValues(t, 2, f.Nodes[2].Do("HLEN", key))
}

func TestRepairRejectsArgumentsAndConflictingFlags(t *testing.T) {
	t.Parallel()
	f := fleettest.Start(t, 1)
	assert.Contains(t, f.Run(64, "repair job").Stderr, "takes no arguments")
	assert.Contains(t, f.Run(64, "repair -v -q").Stderr, "cannot be used together")
}

func TestRepairWarnsThatOneNodeHasNothingToCopyFrom(t *testing.T) {
	one, two := fleettest.Start(t, 1), fleettest.Start(t, 2)
	assert.Contains(t, captureLog(t, func() { one.Run(0, "repair") }), "no other node to copy from")
	assert.Empty(t, captureLog(t, func() { two.Run(0, "repair") }))
}
