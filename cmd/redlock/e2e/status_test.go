package e2e_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// outcomes has the states of the jobs of [daily.runOutcomes], newest period first.
var outcomes = map[string]string{
	"success":   "done",
	"failure":   "failed",
	"crash":     "interrupted",
	"long":      "running",
	"stopped":   "due missed done",
	"pending":   "due done",
	"cancelled": "skipped",
}

func (d *daily) runOutcomes() {
	d.once(0, "success true")
	d.once(1, "failure false")
	d.crash("", "crash")
	d.startJob("", "long")
	d.once(0, "-for "+d.id(-2)+" stopped true")
	d.once(0, "-for previous pending true")
	d.run(0, "skip -reason migration "+d.schedule()+" -for "+d.id(0)+" cancelled")
	assert.Empty(d, d.once(0, "cancelled echo runs"))
}

// The root module tests the output of status in detail, on embedded nodes.
func TestStatusMonitorsRealJobsAndServers(t *testing.T) {
	d := startDaily(t)
	d.runOutcomes()
	var names string
	for job := range outcomes {
		names += " " + job
	}
	jobs, metrics := d.status(1, names)
	for job, states := range outcomes {
		assert.Equal(t, states, jobs[job].States(), job)
	}

	t.Run("the alert fires for the jobs that need a person", func(t *testing.T) {
		assertAlerts(t, metrics, "crash", "failure", "stopped")
	})

	t.Run("with only GET and SCAN", func(t *testing.T) {
		d.masters.do(t, "ACL SETUSER monitor on >secret ~* +get +scan")
		monitor := d.in(t, "REDLOCK_NODES="+strings.ReplaceAll(d.masters.urls(), "//", "//monitor:secret@"))
		want := d.in(t).run(1, "status")
		got := monitor.run(1, "status")
		assert.Equal(t, want.output(), got.output())
		assert.Equal(t, want.errors(), got.errors())

		monitorJobs, monitorMetrics := monitor.status(1, names)
		assert.Equal(t, jobs, monitorJobs)
		wantGauges, _, _ := strings.Cut(metrics, "redlock_job_checked_timestamp_seconds")
		assert.Contains(t, monitorMetrics, wantGauges)

		d.masters.do(t, "ACL SETUSER monitor -scan")
		monitorJobs, _ = monitor.status(1, d.schedule()+names)
		assert.Equal(t, jobs, monitorJobs, "with the schedule, GET is enough")
		denials, err := d.masters[0].Do("ACL", "LOG")
		require.NoError(t, err)
		assert.Empty(t, denials)
		assert.Contains(t, monitor.run(77, "status").errors(), "SCAN")
	})

	t.Run("with a wrong password", func(t *testing.T) {
		urls := d.masters.urls()
		one := d.in(t, "REDLOCK_NODES="+strings.Replace(urls, "//", "//nobody:wrong@", 1))
		assert.Regexp(t, d.masters[0].Addr()+" has failed: WRONGPASS", one.run(0, "status -q success "+d.schedule()).errors())
		d.in(t, "REDLOCK_NODES="+strings.ReplaceAll(urls, "//", "//nobody:wrong@")).run(77, "status -q success "+d.schedule())
	})

	t.Run("with one node paused", func(t *testing.T) {
		require.NoError(t, d.masters[0].Pause())
		defer func() { assert.NoError(t, d.masters[0].Resume()) }()
		// "redlock status" waits out the timeout for the paused node. Start with a short timeout,
		// and double it only if the other nodes miss it too.
		var c *call
		for timeout, status := time.Second, 69; status == 69 && timeout < limit; timeout *= 2 {
			c = d.in(t).command("status success long -node-timeout 1s -connect-timeout", timeout.String())
			status = c.run()
		}
		assert.Zero(t, c.end())
		assert.Regexp(t, `\nlong +ok +\S+ +running .*\nsuccess +ok +\S+ +done `, c.output())
	})
}

func TestEveryCommandExplainsAConnectionErrorAsTheLibraryDoes(t *testing.T) {
	protected := process.Nodes(t, 1, process.Config{Args: []string{"--requirepass", "secret"}})[0]
	full := process.Nodes(t, 1, process.Config{})[0]
	occupant, err := full.Monitor()
	require.NoError(t, err)
	defer occupant.Close()
	fleet{full}.do(t, "CONFIG SET maxclients 1")

	for url, explanation := range map[string]string{
		"redis://locks@" + protected.Addr(): "user name without a password: write redis://[USER]:PASSWORD@HOST)",
		"redis://" + full.Addr():            "max number of clients reached",
	} {
		for _, line := range []string{"status", "status -period day job", "skip -for next -reason test job", "forget job", "inspect -all", "repair", "doctor"} {
			c := fleet{full}.command(t, append(strings.Fields(line), "-nodes", url)...)
			assert.Contains(t, []int{69, 77}, c.run(), line)
			assert.Contains(t, c.output()+c.errors(), explanation, line)
		}
	}
}
