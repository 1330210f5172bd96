package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
	"github.com/quorumlock/redlock/chaos/sim"
	"github.com/quorumlock/redlock/chaos/testbed"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

func TestMain(m *testing.M) {
	if os.Getenv(commandVariable) != "" {
		os.Exit(Main())
	}
	os.Exit(m.Run())
}

// chaos runs the command in this process.
func chaos(t *testing.T, args ...string) (status int, out string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if !strings.Contains(strings.Join(args, " "), "-out") {
		args = append(args, "-out", filepath.Join(t.TempDir(), "report"))
	}
	s, status, done := parse(args, &stdout, &stderr)
	if !done {
		status = s.execute(context.Background())
		if !s.list {
			requireOneVerdict(t, status, stdout.String())
		}
	}
	return status, stdout.String() + stderr.String()
}

func TestBadFlagsAreRefusedWithTheRule(t *testing.T) {
	url := "redis://" + forbiddenAddr(t)
	t.Setenv(nodesEnv, "")
	for args, want := range map[string]string{
		"-backend cloud":              "want one of embedded, sim, wire, process",
		"-nodes 4":                    "want 3, 5 or 7",
		"-nodes 1":                    "or 1 with -plan restarts",
		"-plan restarts":              "restart-stale: not possible on this backend",
		"-nodes x":                    "invalid value",
		"-clients 1":                  "want 2 to 20",
		"-duration 1s":                "want 5 s or more",
		"-schedules 10":               "want a number above 0 and sim",
		"-plan nonsense":              "is unknown, see -list",
		"-faults kill,nonsense":       `"nonsense" is unknown`,
		"-faults flush":               "not part of the default run; plans that use it: crowd-trouble, slack, taught, flush-majority",
		"-faults kill,clock-strobe":   "plans that use it: clock-strobe",
		"-faults cut":                 "-faults: cut: not possible on this backend",
		"-plan calm -matrix":          "mutually exclusive",
		"-plan calm -duration 10s":    "applies only to the default run",
		"-servers valkey":             "want process",
		"-client-processes -matrix":   "needs a real-time backend",
		"-nonsense":                   "flag provided but not defined",
		"nonsense":                    `unknown argument "nonsense"`,
		"-replay no/such/file":        "no such file",
		"-replay cli_test.go":        "cli_test.go",
		"-backend sim -schedules -1":  "want a number above 0",
		"-image x":                    "want docker",
		"-backend urls":               "with 0 -urls",
		"-urls URL":                   "-backend embedded with 1 -urls",
		"-yes":                        "want urls",
		"-metrics :0 -backend sim":    "-metrics needs in-process clients and a real-time backend",
		"-backend urls -urls URL,URL": "want 3, 5 or 7",
		"-backend urls -nodes 5 -urls URL,URL,URL": "-nodes 5 with 3 -urls",
		"-backend process -servers no-such-server": "executable file not found",
	} {
		status, out := chaos(t, strings.Fields(strings.ReplaceAll(args, "URL", url))...)
		require.Equal(t, exitCannotRun, status, "%s\n%s", args, out)
		require.Contains(t, out, want, args)
	}
}

func TestHelpSaysWhatTheExitStatusMeans(t *testing.T) {
	status, out := chaos(t, "-h")
	require.Equal(t, exitPass, status)
	require.Regexp(t, `(?s)0  PASS.*1  FAIL.*2  INCONCLUSIVE.*3  INCONCLUSIVE`, out)
	require.Contains(t, out, "Phase 2 deliberately breaks an assumption")
	requireFitsTerminal(t, out)
}

func TestListNamesEveryFaultAndPlan(t *testing.T) {
	t.Parallel()
	status, out := chaos(t, "-list")
	require.Equal(t, exitPass, status)
	for _, f := range plan.Faults {
		require.Contains(t, out, f.Name)
	}
	for _, m := range plan.Catalog {
		require.Contains(t, out, m.Name)
	}
	requireFitsTerminal(t, out)
}

func TestASimulatedPlanCanBeReplayedFromItsReport(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "report")
	status, out := chaos(t, "-backend", "sim", "-plan", "clock-jump", "-seed", "7", "-out", folder)
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "PASS: the checker detected the expected violation (plan clock-jump, seed 7). Report: "+folder)
	for _, file := range []string{report.SummaryFile, report.HistoryFile, report.TimelineFile, report.PorcupineFile} {
		require.FileExists(t, filepath.Join(folder, file))
	}
	first := summary(t, folder)
	require.Positive(t, first.Counts.Overlaps)
	require.Equal(t, "unsafe by design, detected", first.Verdict)
	require.Equal(t, "out of model", first.Class)

	again := filepath.Join(t.TempDir(), "again")
	status, out = chaos(t, "-backend", "sim", "-replay", filepath.Join(folder, report.HistoryFile), "-out", again)
	require.Equal(t, exitPass, status, out)
	require.Equal(t, first.History, summary(t, again).History, "the hash of the history")

	status, out = chaos(t, "-backend", "sim", "-replay", filepath.Join(folder, report.HistoryFile), "-out", folder)
	require.Equal(t, exitCannotRun, status, out)
	require.Contains(t, out, "it contains the history being replayed")
}

func TestAReplayKeepsTheHistoryThatItReplays(t *testing.T) {
	folder := t.TempDir()
	p := &plan.Plan{Name: "calm"}
	for _, last := range []string{"calm", "calm-again", "calm-again-again"} {
		require.NoError(t, os.Mkdir(filepath.Join(folder, last), 0o777))
		s := &settings{folder: folder, replay: filepath.Join(folder, last, report.HistoryFile)}
		path, err := s.path(p)
		require.NoError(t, err)
		require.NotEqual(t, filepath.Join(folder, last), path)
	}
}

func TestAPlanThatASimulationCannotDoIsRefused(t *testing.T) {
	maker, _ := plan.Named("calm")
	p := maker.Make(1, 3)
	p.Steps = []plan.Step{{Fault: plan.Cut, At: time.Second, For: time.Second, Nodes: []int{1}}}
	path := writePlan(t, &p)
	for _, backend := range []string{"sim", "embedded"} {
		status, out := chaos(t, "-backend", backend, "-replay", path)
		require.Equal(t, exitCannotRun, status, out)
		require.Contains(t, out, "cut: not possible on this backend: the nodes have no network of their own")
	}
}

func TestPlansOfConnectionsNeedConnections(t *testing.T) {
	for _, name := range []string{"idle", "connections", "high-rtt"} {
		for _, schedules := range []string{"0", "5"} {
			status, out := chaos(t, "-backend", "sim", "-plan", name, "-schedules", schedules)
			require.Equal(t, exitCannotRun, status, out)
			require.Contains(t, out, "plan "+name+": not possible on this backend: it needs real connections; use -backend wire")
		}
	}
	status, out := chaos(t, "-backend", "wire", "-plan", "idle", "-schedules", "3")
	require.Equal(t, exitPass, status, out)
}

func summary(t *testing.T, folder string) (s report.Summary) {
	data, err := os.ReadFile(filepath.Join(folder, report.SummaryFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(data, &s))
	return s
}

func TestSimulatedSchedulesAreAsPromised(t *testing.T) {
	t.Parallel()
	count := "2000"
	if testing.Short() || testbed.Race {
		count = "50"
	}
	status, out := chaos(t, "-backend", "sim", "-schedules", count)
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "overlaps 0")
	t.Log(out)
}

func TestTheMatrixIsAsPromised(t *testing.T) {
	if testbed.Race {
		t.Skip("takes half a minute with the race detector, under which other tests run the same simulation")
	}
	t.Parallel()
	status, out := chaos(t, "-matrix", "-nodes", "3")
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "PASS: all 20 plans gave the expected result")
	requireFitsTerminal(t, out)
}

// The real client, go-redis and the scripts, in real time.
func TestSoakAShortAttackOnEmbeddedNodes(t *testing.T) {
	soak.Only(t)
	folder := filepath.Join(t.TempDir(), "report")
	status, out := chaos(t, "-duration", "5s", "-out", folder, "-metrics", "127.0.0.1:0")
	requirePass(t, status, out)
	require.Contains(t, out, "Plan attack, seed 1 (assumptions hold): no violation")
	require.Contains(t, out, "Plan high-rtt, seed 1 (assumptions hold): no violation")
	require.Contains(t, out, "Plan clock-jump, seed 1 (assumption broken): expected violation\n")
	require.Contains(t, out, "skewed clock")
	require.Contains(t, out, "PASS: no violation in phase 1, and the checker detected the one forced in phase 2")
	require.Equal(t, "attack", summary(t, filepath.Join(folder, "attack")).Plan)
	require.Equal(t, "clock-jump", summary(t, filepath.Join(folder, "clock-jump")).Plan)
	requireAcquisitionMetrics(t, out)
}

func TestAnInterruptedRunSaysSo(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	s, _, done := parse([]string{"-duration", "30s", "-out", filepath.Join(t.TempDir(), "report")}, &out, &out)
	require.False(t, done)
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	require.Equal(t, exitCannotRun, s.execute(ctx))
	requireOneVerdict(t, exitCannotRun, out.String())
	require.Contains(t, out.String(), "INCONCLUSIVE: interrupted")
}

// A violation is made smaller: the plan that is left still shows it.
func TestAViolationIsShrunk(t *testing.T) {
	t.Parallel()
	maker, _ := plan.Named("restart-forget")
	p := maker.Make(1, 3)
	p.Class, p.Breaks = history.InModel, "" // a lie, so that it counts as a violation
	job := sim.Job{Data: &p, First: 1, Count: 1}
	var bad sim.Result
	require.NoError(t, sim.Start(context.Background(), job, func(r sim.Result) { bad = r }))
	require.Equal(t, exitFail, exitOf(bad.Verdict))

	path, err := shrink(context.Background(), "sim", t.TempDir(), &p, &bad)
	require.NoError(t, err)
	smaller, seed, err := readPlan(path)
	require.NoError(t, err)
	require.Equal(t, uint64(1), seed)
	require.Less(t, len(smaller.Steps), len(p.Steps))
	require.NoError(t, sim.Start(context.Background(), sim.Job{Data: smaller, First: 1, Count: 1},
		func(r sim.Result) { require.Equal(t, bad.Verdict, r.Verdict) }))
}
