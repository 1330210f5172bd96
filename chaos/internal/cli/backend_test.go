package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/check"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/testbed/docker"
	"github.com/quorumlock/redlock/chaos/testbed/process"
)

func TestEmbeddedBackendRunsAPlanSafely(t *testing.T) {
	t.Parallel()
	runSafely(t, []string{plan.Kill, plan.CrashClient}, "-backend", "embedded")
}

func TestProcessBackendRunsAPlanSafelyWithClientProcesses(t *testing.T) {
	process.Need(t)
	t.Parallel()
	runSafely(t, []string{plan.Kill, plan.CrashClient, plan.PauseClient}, "-backend", "process", "-client-processes")
}

func TestDockerBackendRunsAPlanSafely(t *testing.T) {
	image := docker.Need(t)
	t.Parallel()
	runSafely(t, []string{plan.Pause}, "-backend", "docker", "-image", image)
}

// runSafely runs a short three-node plan in real time and returns the command's output. It
// checks what holds at any machine speed: the run completes, its faults take effect, and no
// safety property is violated. The verdict includes time limits, so soak tests check it.
func runSafely(t *testing.T, faults []string, args ...string) string {
	t.Helper()
	maker, _ := plan.Named("calm")
	p := maker.Make(1, 3)
	p.Length, p.Floors = 2*time.Second, history.Floors{}
	for i, name := range faults {
		fault, _ := plan.Find(name)
		step := fault.Step(p.Length)
		if fault.On.OfClients() {
			step.Clients = []int{i + 1}
		}
		p.Steps = append(p.Steps, step)
	}
	folder := filepath.Join(t.TempDir(), "report")
	status, out := command(t, append(args, "-replay", writePlan(t, &p), "-out", folder)...)
	require.NotEqual(t, exitCannotRun, status, out)
	require.NotContains(t, out, "DATA RACE")
	require.Equal(t, summary(t, folder).Exit, status, out)

	h := readHistory(t, folder)
	judged := check.Judge(h, p.Floors)
	s := &judged.Stats
	require.Positive(t, s.Attempts, out)
	for _, name := range faults {
		require.Equal(t, check.FaultCount{Struck: 1, Seen: 1}, s.Faults[name], name)
	}
	for _, found := range []check.Findings{
		check.Overlaps(h), check.Looks(h), check.Lies(h), s.Damage.Violations, s.Numbers.Wrong, s.Dirt.WithoutTTL,
	} {
		require.Empty(t, found.List, out)
	}
	return out
}

func writePlan(t *testing.T, p *plan.Plan) (path string) {
	t.Helper()
	data, err := json.Marshal(p)
	require.NoError(t, err)
	path = filepath.Join(t.TempDir(), "plan.json")
	require.NoError(t, os.WriteFile(path, data, 0o666))
	return path
}

func readHistory(t *testing.T, folder string) *history.History {
	t.Helper()
	f, err := os.Open(filepath.Join(folder, report.HistoryFile))
	require.NoError(t, err)
	defer f.Close()
	h, err := history.Decode(f)
	require.NoError(t, err)
	return h
}
