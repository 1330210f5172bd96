package e2e_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// startWithRecords runs the job named "job", and skips its next period. It returns the addresses of the
// nodes for a user who may run only the given commands.
func startWithRecords(t *testing.T, commands string) (d *daily, urls string) {
	t.Helper()
	d = startDaily(t)
	d.once(0, "job true")
	d.run(0, "skip -for next -reason holiday job")

	d.masters.do(t, "ACL SETUSER monitor on >secret ~* "+commands)
	return d, strings.ReplaceAll(d.masters.urls(), "//", "//monitor:secret@")
}

func TestAMonitorWithOnlyGETReportsTheSameIfANodeLacksRecords(t *testing.T) {
	d, urls := startWithRecords(t, "+get")
	d.once(1, "failing false")
	monitor := d.in(t, "REDLOCK_NODES="+urls)
	report := func() (all []string) {
		for status, job := range []string{"job", "failing"} {
			for _, format := range []string{"", "-q", "-json"} {
				file := filepath.Join(t.TempDir(), "jobs.prom")
				c := monitor.run(status, "status "+format+" "+d.schedule(), "-metrics-file", file, job)
				gauges, _, _ := strings.Cut(read(t, file), "redlock_job_checked_timestamp_seconds")
				all = append(all, c.output(), c.errors(), gauges)
			}
		}
		return all
	}

	want := report()
	d.masters[:1].do(t, "FLUSHALL")

	assert.Equal(t, want, report())
	assert.Zero(t, keyCount(t, d.masters[0]))
}

func TestHealthWithoutPermissionToWriteLeavesEveryNodeUp(t *testing.T) {
	for _, commands := range []string{"+get +pttl +eval", "+get +pttl +eval +evalsha +script|load", "+@read +@scripting +@connection"} {
		t.Run(commands, func(t *testing.T) {
			d, urls := startWithRecords(t, commands)
			job, client := d.goJob(urls)
			want, err := job.Health(t.Context(), 0)
			require.NoError(t, err)
			require.True(t, want.OK)

			for _, s := range d.masters[:2] {
				fleet{s}.do(t, "FLUSHALL")
				for range 5 {
					got, err := job.Health(t.Context(), 0)
					require.NoError(t, err)
					assert.Equal(t, want, got)
					for _, n := range client.Health() {
						assert.Equal(t, redlock.NodeUp, n.State, n)
						assert.NoError(t, n.Err)
					}
				}
				assert.Zero(t, keyCount(t, s))
			}
		})
	}
}
