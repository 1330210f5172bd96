//go:build unix

package status_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/fleettest"
)

// shellWord matches a plain or single-quoted word of a shell command.
var shellWord = regexp.MustCompile(`'[^']*'|\S+`)

// unlockArguments returns the arguments of the unlock command with which text ends.
func unlockArguments(t *testing.T, text string) []string {
	t.Helper()
	const command = "redlock unlock "
	i := strings.LastIndex(text, command)
	require.GreaterOrEqual(t, i, 0, text)
	var args []string
	for _, word := range shellWord.FindAllString(text[i+len(command):], -1) {
		args = append(args, strings.Trim(word, "'"))
	}
	return args
}

// undoSkip runs the command that "redlock skip" has printed, and checks its exit status.
func undoSkip(t *testing.T, d *fleettest.Daily, want int, skip fleettest.Output) fleettest.Output {
	t.Helper()
	return d.Run(want, "unlock -q -log none", unlockArguments(t, skip.Stdout)...)
}

func TestSkippingTheNextPeriodOfANewJobSkipsItsFirstRun(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	callWithSince(t, d, "new", 3)

	assert.Contains(t, d.Run(0, "skip -reason migration -for next", "new").Stdout, "run new for "+d.ID(3))
}

func TestASkippedPeriodRunsOnlyAfterUnlock(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: "previous"})
	skip := d.Run(0, "skip -reason migration -for", d.ID(0), "job")
	assert.False(t, d.Try(fleettest.Call{Job: "job"}))
	assert.Equal(t, "migration", d.RequireStates(0, "job", "skipped done")[0].Reason)

	undoSkip(t, d, 0, skip)
	d.RequireStates(0, "job", "due done")
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestAFutureSkipLeavesTheCurrentPeriodAloneAndCanBeUndone(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	skip := d.Run(0, "skip -reason migration -for next "+d.Schedule(), "job")
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
	assert.Equal(t, d.ID(1), d.RequireStates(0, "job", "skipped done")[0].ID)
	assert.Contains(t, d.Run(0, "status").Stdout, "skips "+d.ID(1))

	assert.Contains(t, d.Run(0, "unlock job#done:next").Stderr, "exact ID")
	undoSkip(t, d, 0, skip)
	d.RequireStates(0, "job", "done")
}

func TestUndoingASkipFailsUntilEveryNodeHasConfirmed(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	skip := d.Run(0, "skip -reason migration "+d.Schedule(), "-for", d.ID(0), "job")
	d.Nodes[2].Down()
	warning := "Node " + d.Nodes[2].Addr() + " failed"
	for range 2 { // the second time, no node that replies has the record
		assert.Contains(t, undoSkip(t, d, 69, skip).Stderr, warning)
	}
	assert.Contains(t, d.Run(0, "unlock -q", "job#done:"+d.ID(0)).Stderr, warning)

	d.Nodes[2].Up()
	d.RequireStates(0, "job", "skipped")
	undoSkip(t, d, 0, skip)
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestUndoingASkipFailsWhileAnotherSkipRemains(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	line := "skip -reason migration -log none " + d.Schedule()
	first := d.Run(0, line, "-for", d.ID(0), "job")
	d.Nodes[2].Down()
	undoSkip(t, d, 69, first)
	second := d.Run(0, line, "-for", d.ID(0), "job")
	d.Nodes[2].Up()

	assert.Contains(t, undoSkip(t, d, 75, second).Stderr, "Node "+d.Nodes[2].Addr()+" has another record")
	d.RequireStates(0, "job", "skipped")
	undoSkip(t, d, 0, first)
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestQuietUnlockOfARunWarnsAboutAFailedNodeAndSucceeds(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[2].Down()
	suggestion := d.Run(64, "unlock -q", "job#done:"+d.ID(0))
	output := d.Run(0, "unlock -q -yes -reason rerun", unlockArguments(t, suggestion.Stderr)...)
	assert.Contains(t, output.Stderr, "Node "+d.Nodes[2].Addr()+" failed")
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestRepeatingASkipPrintsTheCommandThatUndoesTheFirst(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Run(0, "skip -reason first "+d.Schedule(), "-for", d.ID(0), "job")
	undoSkip(t, d, 0, d.Run(0, "skip -reason second -for", d.ID(0), "-for", d.ID(0), "job"))
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

func TestUndoingASkipShowsTheFailureAgain(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Fail(fleettest.Call{Job: "job", MaxAttempts: 1})
	skip := d.Run(0, "skip -reason broken -for", d.ID(0), "job")
	d.RequireStates(0, "job", "skipped")
	undoSkip(t, d, 0, skip)
	d.RequireStates(1, "job", "failed")
}

func TestSkippingAMissedPeriodMakesTheJobHealthy(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job", For: d.ID(-2)})
	d.Run(0, "skip -reason holiday -for previous job")
	d.RequireStates(0, "job", "due skipped done")
}

func TestSkipRefusesWithoutChangingAnything(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "finished"})
	d.StartJob(fleettest.Call{Job: "long"})
	for _, c := range []struct {
		line    string
		status  int
		message string
	}{
		{"-for " + d.ID(0) + " finished", 65, "already done"},
		{"-for " + d.ID(0) + " -wait 0 long", 75, "held"},
		{"-for next -period hour finished", 64, "runs with -period"},
		{"-for next -period day -offset 1m finished", 64, "runs with -period"},
		{"-for next -tz Asia/Tokyo " + d.Schedule() + " finished", 64, "runs with -period"},
		{"-for next misspelled", 64, "no schedule is stored"},
		{"finished", 64, "skip needs -for"},
		{"-for next -for previous finished", 64, `got both "next" and "previous"`},
		{"-for someday finished", 64, "does not name a period"},
		{"-for next finished#done:" + d.ID(1), 64, "is not the name of a job"},
	} {
		assert.Contains(t, d.Run(c.status, "skip -reason migration "+c.line).Stderr, c.message)
	}
	jobs := d.Status(0, "").Jobs
	assert.Len(t, jobs, 2)
	assert.Equal(t, "done", jobs["finished"].States())
	assert.Equal(t, "running", jobs["long"].States())
}

func TestSkipChangesNothingWithoutAQuorum(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Nodes[0].Stop()
	d.Nodes[1].Stop()
	assert.Empty(t, d.Run(69, "skip -reason migration -for next "+d.Schedule(), "job").Stdout)
	assert.Empty(t, d.Nodes[2].Keys())
}

func TestSkipCanCorrectAScheduleThatOnlyASkipHasStored(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Run(0, "skip -reason mistake -for next -period hour job")
	d.AwaitNextMillisecond()
	d.Run(0, "skip -reason migration "+d.Schedule(), "-for", d.ID(0), "job")
	assert.False(t, d.Try(fleettest.Call{Job: "job"}))
	d.RequireStates(0, "job", "skipped")
}

func TestAnEarlierSkipDoesNotLetFlagsContradictTheSchedule(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Run(0, "skip -reason migration -for next job")
	d.Run(64, "skip -reason mistake -for next -period hour job")
	d.RequireStates(0, "job", "skipped done")
}

func TestAFutureSkipDoesNotHideTheCurrentRecordInInspect(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Fail(fleettest.Call{Job: "job", MaxAttempts: 1})
	d.Run(0, "skip -reason migration -for", d.ID(2), "job")
	for _, line := range []string{"inspect job", "inspect -all"} {
		table := d.Run(0, line).Stdout
		assert.Regexp(t, "job#done:"+d.ID(0)+" +failed", table)
		assert.Contains(t, table, "job#done:"+d.ID(2))
	}
}

func TestSkipWarnsIfTheJobHasNeverRun(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	skip := func(flags, job string, day int) string {
		return d.Run(0, "skip -reason holiday "+flags, "-for", d.ID(day), job).Stderr
	}

	const warning = `warning: no run of "settel" is on record`
	assert.Contains(t, skip(d.Schedule(), "settel", 1), warning)
	assert.Contains(t, skip("-q", "settel", 2), warning, "an earlier skip is not a run")

	d.Fail(fleettest.Call{Job: "settle", For: d.ID(-1)})
	d.Succeed(fleettest.Call{Job: "between", For: d.ID(-3)})
	d.Nodes[0].Set("older#done:2025-06-28", fleettest.OldPeriodRecord)
	assert.Empty(t, skip("", "settle", 1))
	assert.Empty(t, skip(d.Schedule(), "older", 1))
	assert.Empty(t, skip(d.Schedule()+" -tz Europe/Berlin", "older", 2), "the flags of the first skip can be corrected")
	for _, day := range []int{-4, -2, 1} { // in the end, its oldest and newest periods are skips
		assert.Empty(t, skip("", "between", day))
	}
}

func TestTheUndoOfASkipSaysThatItHasDeletedTheRecord(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	name := "job#done:" + d.ID(1)
	undo := func(flags string) string {
		d.Run(0, "skip -reason holiday -for next job")
		value := slices.Max(d.Values(name)) // a node may lack the record
		return d.Run(0, "unlock -log none -yes -reason test "+flags, "-token", value, name).Stdout
	}

	text := undo("")
	assert.Contains(t, text, ": deleted\n")
	assert.NotContains(t, text, "taken")
	assert.Contains(t, undo("-json"), `"taken"`, "the JSON format does not change")
}

func TestUnlockSaysThatTheJobRunsAgainWithoutItsRecord(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	d.Run(0, "inspect -q job") // the record does not block the lock

	name := "job#done:" + d.ID(0)
	assert.Contains(t, d.Run(64, "unlock", name).Stderr, "A record blocks no lock. To delete it, so that the job can run again")
	said := d.Run(0, "unlock -log none -yes -reason test -token", slices.Max(d.Values(name)), name)
	assert.Contains(t, said.Stderr, "Without this record, the job runs again")
	assert.True(t, d.Try(fleettest.Call{Job: "job"}))
}

// Unlock asks for the repetition if a node is down, and the job may have run again meanwhile.
func TestARepeatedUnlockDoesNotSuggestDeletingTheRecordOfTheNextRun(t *testing.T) {
	t.Parallel()
	d := fleettest.StartDaily(t)
	d.Succeed(fleettest.Call{Job: "job"})
	name := "job#done:" + d.ID(0)
	first := slices.Max(d.Values(name))
	unlock := func() string { return d.Run(0, "unlock -log none -yes -reason rerun -token", first, name).Stderr }

	d.Nodes[2].Down()
	assert.Contains(t, unlock(), "rerun unlock")
	d.Succeed(fleettest.Call{Job: "job"})
	d.Nodes[2].Up()

	for range 2 { // the second time, no node has the first record
		said := unlock()
		assert.Contains(t, said, "The record of another run or skip was kept")
		assert.NotContains(t, said, "redlock unlock")
		assert.NotContains(t, said, "lock is not free")
	}
	assert.False(t, d.Try(fleettest.Call{Job: "job"}))
}
