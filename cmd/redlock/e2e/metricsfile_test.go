package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	jobMetric   = "backup_size_bytes 1024\n"
	ownMetric   = `redlock_run_exit_status{lock="other"} 0` + "\n"
	foreignLine = "is not a metric of redlock"
)

func TestAMetricsFileWithOtherContentIsLeftAloneAndTheJobRuns(t *testing.T) {
	masters := start(t)
	for _, command := range []string{"run", "once -period hour"} {
		file := writeFile(t, ownMetric+jobMetric)
		c := masters.command(t, append(strings.Fields(command), "-metrics-file", file, "lock", "echo", "runs")...)

		assert.Zero(t, c.run(), command)
		assert.Equal(t, "runs\n", c.output(), command)
		assert.Equal(t, 1, strings.Count(c.errors(), "line 2 "+foreignLine), command)
		assert.Equal(t, ownMetric+jobMetric, read(t, file), command)
	}
}

func TestTheMetricsThatAJobWritesToTheMetricsFileSurvive(t *testing.T) {
	file := filepath.Join(t.TempDir(), "backup.prom")
	c := start(t).command(t, "run", "-metrics-file", file, "lock", "sh", "-c", `printf %s "$1" >"$0"`, file, jobMetric)

	assert.Zero(t, c.run())
	assert.Contains(t, c.errors(), "line 1 "+foreignLine)
	assert.Equal(t, jobMetric, read(t, file))
}

func TestStatusRefusesAMetricsFileWithOtherContent(t *testing.T) {
	file := writeFile(t, jobMetric)
	c := start(t).command(t, "status", "-period", "hour", "-metrics-file", file, "lock")

	assert.Equal(t, 73, c.run())
	assert.Contains(t, c.errors(), "line 1 "+foreignLine)
	assert.Equal(t, jobMetric, read(t, file))
}

func TestSIGTERMEndsTheWaitForTheFolderOfTheMetricsFile(t *testing.T) {
	folder, err := os.Open(t.TempDir())
	require.NoError(t, err)
	defer folder.Close()
	require.NoError(t, syscall.Flock(int(folder.Fd()), syscall.LOCK_EX))

	// The job sends the signal, so that it cannot arrive after the wait has reached its limit.
	const job = `trap 'exit 3' TERM; read -r _ _ _ redlock _ </proc/$PPID/stat; kill $redlock; while :; do sleep 0.01; done`
	c := start(t).command(t, "run", "-metrics-file", filepath.Join(folder.Name(), "run.prom"), "lock", "sh", "-c", job)

	assert.Equal(t, 3, c.run())
	assert.Contains(t, c.errors(), "another process has locked the folder: gave up after a termination signal")
}
