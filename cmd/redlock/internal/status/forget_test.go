//go:build unix

package status_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

// storeOldRun stores the keys of a run that has succeeded the given number of days ago. A backfill
// would not do, because its attempt shows that the job has run today.
func storeOldRun(d *fleettest.Daily, nodes []*fleettest.Node, job string, daysAgo int) {
	token, id, ran := strings.Repeat("a", 40), d.ID(-daysAgo), d.Began.AddDate(0, 0, -daysAgo)
	for _, n := range nodes {
		n.Set(d.Prefix+job+"#done:"+id, fmt.Sprintf("%s/done web [period %s] %s", token, id, ran.Format(time.RFC3339)))
		n.Set(d.Prefix+job+"#try:"+id, fmt.Sprintf("%s/attempt 2 succeeded 1/0 %d %[2]d %s web", token, ran.UnixMilli(), d.Calendar.Schedule()))
	}
}

func allKeys(d *fleettest.Daily) (keys [][]string) {
	for _, n := range d.Nodes {
		keys = append(keys, n.Keys())
	}
	return keys
}

func TestAForgottenJobLeavesStatusAndRepairDoesNotBringItBack(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Prefix = "p:"
	d.Succeed(fleettest.Call{Job: "old#2"}) // both jobs would match the patterns for "ol*" or "old"
	d.Succeed(fleettest.Call{Job: "old"})
	for _, n := range d.Nodes {
		n.Do("HSET", "p:redlock:fences", "0", "1")
		n.Set("p:ol*#done:7", "another program's value")
		n.Set("q:ol*#done", fleettest.OldKeepRecord)
	}
	others := allKeys(d)
	storeOldRun(d, d.Nodes, "ol*", 2)
	storeOldRun(d, d.Nodes[2:], "ol*", 3)
	d.Run(1, "status")

	before := allKeys(d)
	listing := d.Run(64, "forget ol*")
	assert.Equal(t, before, allKeys(d))
	assert.Regexp(t, fmt.Sprintf(`^PERIOD .*\n%s +done +ol\*#done:%[1]s ol\*#try:%[1]s\n%s +done .*\n$`, d.ID(-3), d.ID(-2)), listing.Stdout)
	assert.NotContains(t, listing.Stderr, "-force")

	assert.Contains(t, d.Run(0, "forget -yes ol*").Stdout, "Keys deleted: 4.")
	d.Run(0, "repair")
	assert.Equal(t, others, allKeys(d))
	d.Run(0, "status")
	assert.Contains(t, d.Run(0, "forget -yes ol*").Stdout, "No node has")
}

func TestForgetNeedsForceIfTheJobMayStillBeInstalled(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "current"})
	storeOldRun(d, d.Nodes[:1], "previous", 1)
	d.Fail(fleettest.Call{Job: "failed"})
	d.Succeed(fleettest.Call{Job: "lagging", For: d.ID(-3)})
	slow := fmt.Sprintf("%s/attempt 2 failed 1/0 %d %d %s web", strings.Repeat("a", 40), d.Began.AddDate(0, 0, -4).UnixMilli(), d.Began.UnixMilli(), d.Calendar.Schedule())
	d.Nodes[0].Set("slow#try:"+d.ID(-4), slow) // it began four days ago, and has just ended
	d.Run(0, "skip -reason holiday "+d.Schedule(), "-for", d.ID(40), "skipped")
	callWithSince(t, d, "planned", 1)
	d.Nodes[1].Set("keep#done", fleettest.KeepRecord(time.Now().Add(time.Hour)))
	d.Nodes[2].Set("unscheduled#done:2025-06-28", fleettest.OldPeriodRecord)

	for job, undone := range map[string]string{
		"current":     d.ID(0) + " (done)",
		"previous":    d.ID(-1) + " (done)",
		"failed":      d.ID(0) + " (failed)",
		"lagging":     d.ID(-3) + " (done)",
		"slow":        d.ID(-4) + " (failed)",
		"skipped":     d.ID(40) + " (skipped)",
		"planned":     d.ID(1) + " (not run)",
		"keep":        "-keep (done)",
		"unscheduled": "2025-06-28 (done)",
	} {
		if job != "unscheduled" {
			storeOldRun(d, d.Nodes, job, 9)
		}
		before := allKeys(d)
		assert.Contains(t, d.Run(64, "forget -yes", job).Stderr, "run for "+undone+".")
		d.Run(64, "forget -force", job)
		assert.Equal(t, before, allKeys(d), job)
		assert.Contains(t, d.Run(0, "forget -yes -force", job).Stdout, "run for "+undone+".")
	}
	assert.Empty(t, slices.Concat(allKeys(d)...))
}

func TestForgetDeletesNothingWhileANodeIsDownOrTheJobRuns(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	storeOldRun(d, d.Nodes, "retired", 5)
	d.StartJob(fleettest.Call{Job: "long"})
	before := allKeys(d)
	assert.Contains(t, d.Run(75, "forget -yes -force long").Stderr, "held")

	d.Nodes[1].Stop()
	for _, line := range []string{"forget retired", "forget -yes -log none retired", "forget -yes -log none unknown"} {
		assert.Contains(t, d.Run(69, line).Stderr, "node "+d.Nodes[1].Addr()+" has failed")
	}
	assert.Equal(t, before, allKeys(d))
}

func TestForgetRejectsWhatIsNotOneJob(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	for _, line := range []string{"", "a b", "a#done:2026-06-30"} {
		assert.Contains(t, d.Run(64, "forget -yes "+line).Stderr, "name of")
	}
	require.Empty(t, slices.Concat(allKeys(d)...))
}

// A command line could be pasted into a shell that has the nodes of another installation.
func TestForgetNamesTheMissingFlagsInsteadOfACommand(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	storeOldRun(d, d.Nodes, "retired", 5)
	d.Succeed(fleettest.Call{Job: "installed"})

	for job, flags := range map[string]string{"retired": "-yes", "installed": "-yes -force"} {
		said := d.Run(64, "forget", job)
		assert.NotContains(t, said.Stdout+said.Stderr, "redlock forget")
		assert.Contains(t, said.Stderr, "repeat this command with "+flags+"\n")
		assert.Contains(t, d.Run(0, "forget "+flags, job).Stdout, "Keys deleted")
	}
}
