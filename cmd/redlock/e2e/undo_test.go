package e2e_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/once"
)

// An undo stores a record for the current period of the job named "job", and returns the arguments of the
// command that deletes the record.
type undo func(d *daily) (args []string)

var undos = map[string]undo{
	"unlock of a success": func(d *daily) []string {
		d.once(0, "job true")
		return d.suggestedUnlock().cmd.Args[1:]
	},
	"unlock of a skip": func(d *daily) []string {
		return d.printedCommand(d.skipToday()).cmd.Args[1:]
	},
	forgottenSuccess: func(d *daily) []string {
		d.once(0, "job true")
		return strings.Fields("forget -yes -force job")
	},
	"forget of a skip": func(d *daily) []string {
		d.skipToday()
		return strings.Fields("forget -yes -force job")
	},
}

// forgottenSuccess names the only undo that a running once.Job reverts, because it looks like a flush.
const forgottenSuccess = "forget of a success"

// skipToday skips the current period of the job named "job", and returns the command's output.
func (d *daily) skipToday() string {
	d.Helper()
	return d.run(0, "skip -reason holiday -for "+d.id(0)+" "+d.schedule(), "job").output()
}

// goJob returns the job named "job" on a new client of the comma-separated nodes.
func (d *daily) goJob(urls string) (*once.Job, *redlock.Client) {
	d.Helper()
	client, err := redlock.Open(strings.Split(urls, ","), &redlock.Options{Owner: "web-1", NodeTimeout: 20 * time.Second, ConnectTimeout: limit})
	require.NoError(d, err)
	d.Cleanup(func() { _ = client.Close() })

	offset := time.Duration(d.began.Hour()-12) * time.Hour
	job, err := once.New(client, "job", once.Day, &once.Options{Offset: offset, TTL: 10 * time.Minute})
	require.NoError(d, err)
	return job, client
}

// undoWithout runs the command while a node is down, and then starts that node with its data.
func (d *daily) undoWithout(down *process.Server, args []string) {
	d.Helper()
	_, err := down.Do("SAVE")
	require.NoError(d, err)
	require.NoError(d, down.Kill())

	c := d.command("", args...)
	c.run() // the status depends on the command
	assert.Regexp(d, fmt.Sprintf("(?i)node %s (has )?failed", down.Addr()), c.errors())

	require.NoError(d, down.Restart(true))
	require.Equal(d, 1, fleet{down}.holds(d.T, "job#done:"+d.id(0)))
}

// The clients are stopped while the record is deleted, so the result does not depend on their speed.
// TestSoakThePeriodRunsAfterItsRecordIsDeletedAmongBusyClients keeps them running.
func TestMonitorsDoNotRestoreADeletedRecordAfterARestart(t *testing.T) {
	for name, undo := range undos {
		t.Run(name, func(t *testing.T) {
			d := startDaily(t)
			job, _ := d.goJob(d.masters.urls())
			args := undo(d)
			monitor := func() {
				_, err := job.Health(t.Context(), 0)
				require.NoError(t, err)
				status := d.command("status "+d.schedule(), "-metrics-file", filepath.Join(t.TempDir(), "jobs.prom"), "job")
				require.Contains(t, []int{0, 1}, status.run())
			}

			d.undoWithout(d.masters[0], args)
			monitor()
			d.run(0, "", args...)
			monitor()
			d.masters[1:2].restartEmpty(t)
			monitor()

			assert.Equal(t, "runs\n", d.once(0, "job echo runs"))
		})
	}
}

func TestAJobDoesNotUndoAnUnlockAfterTicksOfTheCommandHaveKeptTheRecord(t *testing.T) {
	d := startDaily(t)
	job, _ := d.goJob(d.masters.urls())
	require.True(t, d.tick(job))
	for i := range d.masters {
		d.masters[i:i+1].do(t, "FLUSHALL")
		assert.Contains(t, d.run(0, "once "+d.schedule()+" job false").errors(), "restored a record")
	}

	require.Zero(t, d.suggestedUnlock().run())
	assert.True(t, d.tick(job))
}

func TestAProgramThatCannotStartDoesNotHideALossOrAnUnlockFromAJob(t *testing.T) {
	d := startDaily(t)
	job, _ := d.goJob(d.masters.urls())
	require.True(t, d.tick(job))

	d.masters.do(t, "FLUSHALL")
	brokenPrograms[0].start(d, "")
	assert.False(t, d.tick(job), "after a flush")

	require.Zero(t, d.suggestedUnlock().run())
	brokenPrograms[0].start(d, "")
	assert.True(t, d.tick(job), "after an unlock")
}

func TestAPeriodThatHasAdoptedAKeepRecordRunsAfterAnUnlock(t *testing.T) {
	d := startDaily(t)
	d.run(0, "once -keep 10h job true")
	require.Empty(t, d.once(0, "job echo runs"))

	require.Zero(t, d.suggestedUnlock().run())
	assert.Equal(t, "runs\n", d.once(0, "job echo runs"))
}

// tick calls a job that succeeds, and reports whether it has run.
func (d *daily) tick(job *once.Job) (ran bool) {
	d.Helper()
	require.NoError(d, job.Do(d.Context(), func(context.Context, once.Period, *redlock.Lock) error {
		ran = true
		return nil
	}))
	return ran
}
