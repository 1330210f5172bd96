package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// outcomes describes the jobs of [daily.runOutcomes].
var outcomes = []struct {
	job, health string
	states      string // the states of all periods, newest first
	day         int    // the period that decides the job's health, in days from today
	state       string // the state of that period
	rest        string // pattern for the table's remaining columns
}{
	{"success", "ok", "done", 0, "done", `1 +web-1 +\S+Z +took \S+`},
	{"failure", "failing", "failed", 0, "failed", `2 +web-2 +\S+Z +took \S+`},
	{"crash", "failing", "interrupted", 0, "interrupted", `1 +web-3 +\S+Z +-`},
	{"long", "ok", "running", 0, "running", `1 +web-4 +\S+Z +-`},
	{"stopped", "failing", "due missed done", -1, "missed", `- +- +- +-`},
	{"pending", "ok", "due done", -1, "done", `1 +web-5 +\S+Z +took \S+`},
	{"cancelled", "ok", "skipped", 0, "skipped", `- +admin +- +migration`},
}

func (d *daily) runOutcomes() {
	d.once(0, "-owner web-1 success true")
	d.once(1, "-owner web-1 failure false")
	d.once(1, "-owner web-2 failure false")
	d.crash("-owner web-3", "crash")
	d.startJob("-owner web-4", "long")
	d.once(0, "-for "+d.id(-2)+" stopped true")
	d.once(0, "-owner web-5 -for previous pending true")
	d.run(0, "skip -owner admin -reason migration "+d.schedule()+" -for "+d.id(0)+" cancelled")
}

// assertOutcomes checks the table, the JSON and the metrics for all jobs.
func (d *daily) assertOutcomes() {
	table := d.run(1, "status")
	assert.Equal(d, 1+len(outcomes), strings.Count(table.output(), "\n"))
	var names []string
	for _, o := range outcomes {
		names = append(names, o.job)
	}
	jobs, metrics := d.status(1, strings.Join(names, " "))
	for _, o := range outcomes {
		assert.Regexp(d, fmt.Sprintf(`(?m)^%s +%s +%s +%s +%s$`, o.job, o.health, d.id(o.day), o.state, o.rest), table.output())
		assert.Equal(d, o.health != "ok", strings.Contains(table.errors(), o.job+": "), o.job)
		assert.Equal(d, o.health, jobs[o.job].Health, o.job)
		assert.Equal(d, o.states, jobs[o.job].states(), o.job)
		assertMetrics(d.T, metrics, o.job, o.health == "ok", o.state)
	}
}

func assertMetrics(t *testing.T, metrics, job string, healthy bool, state string) {
	t.Helper()
	assert.Contains(t, metrics, fmt.Sprintf("redlock_job_healthy{lock=%q,prefix=\"\"} %d\n", job, map[bool]int{true: 1}[healthy]))
	assert.Contains(t, metrics, fmt.Sprintf("redlock_job_state{lock=%q,prefix=\"\",state=%q} 1\n", job, state))
}

func TestStatusTellsTheOutcomesOfAPeriodApart(t *testing.T) {
	d := startDaily(t)
	d.runOutcomes()

	t.Run("with all nodes", func(t *testing.T) { d.in(t).assertOutcomes() })

	t.Run("each has its own exit status", func(t *testing.T) {
		for _, o := range outcomes {
			c := d.in(t).run(map[string]int{"failing": 1}[o.health], "status -q", o.job)
			assert.Empty(t, c.output())
			assert.Equal(t, o.health == "ok", c.errors() == "", o.job)
		}
	})

	t.Run("the alert fires for those that need a person", func(t *testing.T) {
		_, metrics := d.in(t).status(1, "")
		assertAlerts(t, metrics, "crash", "failure", "stopped")
	})

	t.Run("a failure has its host and time", func(t *testing.T) {
		p := d.in(t).assertStates(1, "failure", "failed")[0]
		assert.Equal(t, periodStatus{ID: d.id(0), State: "failed", Owner: "web-2", Attempts: 2, Started: p.Started, Ended: p.Ended}, p)
		assert.WithinRange(t, p.Started, d.began.Truncate(time.Second), p.Ended)
		assert.WithinRange(t, p.Ended, p.Started, time.Now())
	})

	t.Run("-within is a deadline for the current period", func(t *testing.T) {
		const names = " success cancelled long pending"
		d.in(t).run(0, "status -within 23h"+names)
		jobs, _ := d.in(t).status(1, "-within 11h"+names)
		for job, want := range map[string]string{"success": "ok", "cancelled": "ok", "long": "failing", "pending": "failing"} {
			assert.Equal(t, want, jobs[job].Health, job)
		}
	})

	t.Run("with only GET and SCAN", func(t *testing.T) {
		d.masters.do(t, "ACL SETUSER monitor on >secret ~* +get +scan")
		monitor := d.in(t, "REDLOCK_NODES="+strings.ReplaceAll(d.masters.urls(), "//", "//monitor:secret@"))
		monitor.assertOutcomes()
		d.masters.do(t, "ACL SETUSER monitor -scan")
		assert.Contains(t, monitor.run(77, "status").errors(), "SCAN")
	})

	t.Run("with one node paused", func(t *testing.T) {
		require.NoError(t, d.masters[0].Pause())
		defer func() { assert.NoError(t, d.masters[0].Resume()) }()
		// "redlock status" waits out the timeout for the paused node. Start with a short timeout,
		// and double it only if the other nodes miss it too.
		var c *call
		for timeout, status := time.Second, 69; status == 69 && timeout < limit; timeout *= 2 {
			c = d.in(t).command("status success long -node-timeout", timeout.String())
			status = c.run()
		}
		assert.Zero(t, c.end())
		assert.Regexp(t, `\nlong +ok +\S+ +running .*\nsuccess +ok +\S+ +done `, c.output())
	})

	require.NoError(t, d.masters[0].Stop())
	t.Run("with one node down", func(t *testing.T) { d.in(t).assertOutcomes() })

	require.NoError(t, d.masters[1].Stop())
	t.Run("in an outage", func(t *testing.T) {
		d := d.in(t)
		assert.Empty(t, d.run(69, "status").output())
		assert.Regexp(t, `\nstopped +unknown +- +unknown .*\nsuccess +unknown +- +unknown `, d.run(69, "status success stopped").output())
		jobs, metrics := d.status(69, "success stopped")
		for _, job := range []string{"success", "stopped"} {
			assert.Equal(t, "unknown", jobs[job].Health)
			assert.Empty(t, jobs[job].Periods)
			assertMetrics(t, metrics, job, false, "unknown")
		}
	})
}

func TestStatusFailsIfItFindsNoJob(t *testing.T) {
	d := startDaily(t)
	file := filepath.Join(t.TempDir(), "jobs.prom")
	require.NoError(t, os.WriteFile(file, []byte("# earlier\n"), 0o600))
	d.run(1, "status -metrics-file", file)
	assert.Equal(t, "# earlier\n", read(t, file), "the timestamps go stale")

	for _, flags := range []string{"", d.schedule()} {
		jobs, metrics := d.status(1, flags+" misspelled")
		assert.Contains(t, jobs["misspelled"].Problem, "check the name")
		assert.Contains(t, metrics, `redlock_job_healthy{lock="misspelled",prefix=""} 0`)
	}
}
