package e2e_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestASkippedPeriodRunsOnlyAfterUnlock(t *testing.T) {
	d := startDaily(t)
	d.once(0, "-for previous job true")
	d.run(0, "skip -reason migration -for", d.id(0), "job")
	assert.Empty(t, d.once(0, "job echo runs"))
	assert.Equal(t, "migration", d.assertStates(0, "job", "skipped done")[0].Reason)

	require.Zero(t, d.suggestedUnlock().run())
	d.assertStates(0, "job", "due done")
	assert.Equal(t, "runs\n", d.once(0, "job echo runs"))
}

func TestAFutureSkipLeavesTheCurrentPeriodAloneAndCanBeUndone(t *testing.T) {
	d := startDaily(t)
	skip := d.run(0, "skip -reason migration -for next "+d.schedule()+" job")
	assert.Equal(t, "runs\n", d.once(0, "job echo runs"))
	assert.Equal(t, d.id(1), d.assertStates(0, "job", "skipped done")[0].ID)

	assert.Contains(t, d.run(0, "unlock job#done:next").errors(), "exact ID")
	undo := d.printedCommand(skip.output())
	require.Equal(t, 64, undo.run(), "unlock asks for the token")
	require.Zero(t, d.printedCommand(undo.errors(), "-yes", "-reason", "a test").run())
	d.assertStates(0, "job", "done")
}

func TestUndoingASkipShowsTheFailureAgain(t *testing.T) {
	d := startDaily(t)
	d.once(1, "-max-attempts 1 job false")
	d.run(0, "skip -reason broken -for", d.id(0), "job")
	d.assertStates(0, "job", "skipped")
	require.Zero(t, d.suggestedUnlock().run())
	d.assertStates(1, "job", "failed")
}

func TestSkippingAMissedPeriodMakesTheJobHealthy(t *testing.T) {
	d := startDaily(t)
	d.once(0, "-for "+d.id(-2)+" job true")
	d.run(0, "skip -reason holiday -for previous job")
	d.assertStates(0, "job", "due skipped done")
}

func TestSkipRefusesWithoutChangingAnything(t *testing.T) {
	d := startDaily(t)
	d.once(0, "finished true")
	d.startJob("", "long")
	for _, c := range []struct {
		line    string
		status  int
		message string
	}{
		{"-for " + d.id(0) + " finished", 65, "already done"},
		{"-for " + d.id(0) + " -wait 0 long", 75, "held"},
		{"-for next -period hour finished", 64, "runs with -period"},
		{"-for next -period day -offset 1m finished", 64, "runs with -period"},
		{"-for next -tz Asia/Tokyo " + d.schedule() + " finished", 64, "runs with -period"},
		{"-for next misspelled", 64, "no schedule is stored"},
	} {
		assert.Contains(t, d.run(c.status, "skip -reason migration "+c.line).errors(), c.message)
	}
	jobs, _ := d.status(0, "")
	assert.Len(t, jobs, 2)
	assert.Equal(t, "done", jobs["finished"].states())
	assert.Equal(t, "running", jobs["long"].states())
}

func TestAFutureSkipDoesNotHideTheCurrentRecordInInspect(t *testing.T) {
	d := startDaily(t)
	d.once(1, "-keep-failed job false")
	d.run(0, "skip -reason migration -for", d.id(2), "job")
	for _, line := range []string{"inspect job", "inspect -all"} {
		out := d.run(0, line).output()
		assert.Regexp(t, "job#done:"+d.id(0)+" +failed", out)
		assert.Contains(t, out, "job#done:"+d.id(2))
	}
}
