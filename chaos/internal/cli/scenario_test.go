package cli

import (
	"bufio"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func scenarioFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "mine.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o666))
	return path
}

func TestAScenarioThatCannotRunExitsWithTheCause(t *testing.T) {
	for args, want := range map[string]string{
		"-command true":                    "add -scenario with a file or a name",
		"-scenario flush -backend sim":     "want a real-time backend",
		"-scenario flush -plan calm":       "-plan does not apply to -scenario",
		"-scenario flush -nodes 10":        "nodes: got 10, want 1 to 9",
		"-scenario flush -clients 0":       "must not be zero",
		"-scenario minority-down -nodes 5": "-nodes does not apply to minority-down",
		"-scenario absent.yaml":            "neither a file nor a shipped scenario",
		"-scenario partition -duration 5s": "faults[1].for: got 2s, want 1ms to 1s",

		"-parallel 2":               "add -scenario with a file or a name",
		"-scenario all -parallel 0": "-parallel 0, want 1 or more",
		"-scenario all -parallel 2 -backend urls -urls " + forbiddenURLs(t, 3): "the scenarios would share your servers",

		"-scenario partition -command true -driver true":        "mutually exclusive",
		"-scenario partition -driver=":                          "-driver is empty",
		"-scenario partition -driver php a.php":                 "put the command in quotes",
		"-scenario partition -driver ./absent.py":               "exit status 127",
		"-scenario partition -duration 1h -command ./absent.py": "the command cannot start",
		"-scenario " + scenarioFile(t, "nodes: 3\nfault: []"):   "mine.yaml:2: fault: unknown key",
	} {
		status, out := chaos(t, strings.Fields(args)...)
		require.Equal(t, exitCannotRun, status, "%s\n%s", args, out)
		require.Contains(t, out, want, args)
	}
}

func TestACommandThatNeverRunsItsJobIsInconclusive(t *testing.T) {
	t.Parallel()
	scenario := scenarioFile(t, "{nodes: 1, ttl: 100ms, duration: 100ms, recovery: 100ms, faults: []}")
	status, out := chaos(t, "-scenario", scenario, "-command", "false")
	require.Equal(t, exitInconclusive, status, out)
	require.Regexp(t, `never\s+connected`, out)
}

func TestFlagsOverrideAScenarioWithAnyValueThatItsFileCouldHave(t *testing.T) {
	t.Parallel()
	scenario, folder := scenarioFile(t, "{ttl: 100ms, recovery: 100ms, faults: []}"), t.TempDir()
	status, out := chaos(t, "-scenario", scenario, "-command", "false", "-nodes", "1", "-clients", "2", "-duration", "100ms", "-out", folder)
	require.Equal(t, exitInconclusive, status, out)
	h := readHistory(t, folder)
	require.Equal(t, 1, h.Nodes)
	require.Equal(t, 2, h.Clients)
	require.Equal(t, 100*time.Millisecond, h.Length)

	_, out = chaos(t, "-scenario", scenario, "-backend", "urls", "-urls", "redis://"+forbiddenAddr(t))
	require.Contains(t, out, "This run uses 1 of your Redis servers")
}

// Every wrapper process keeps a FIFO open, so the reader gets EOF only when all of them have
// exited.
func TestAnInterruptedScenarioLeavesNoCommandRunning(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		flag   string
		signal os.Signal
	}{
		{flag: "-command", signal: os.Interrupt},
		{flag: "-command", signal: syscall.SIGKILL},
		{flag: "-driver", signal: os.Interrupt},
		{flag: "-driver", signal: syscall.SIGKILL},
	} {
		fifo := filepath.Join(t.TempDir(), "fifo")
		require.NoError(t, exec.Command("mkfifo", fifo).Run())
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-scenario", scenarioFile(t, "{duration: 1h, recovery: 1h, faults: []}"), "-out", t.TempDir(),
			test.flag, fmt.Sprintf("echo @@ ok; exec >%s; echo started; sleep 3600; true", fifo))
		cmd.Env = append(os.Environ(), commandVariable+"=1")
		require.NoError(t, cmd.Start())
		exited := make(chan error, 1)
		go func() {
			exited <- cmd.Wait()
			if w, err := os.OpenFile(fifo, os.O_RDWR, 0); err == nil { // unblocks Open if no wrapper started
				_ = w.Close()
			}
		}()
		wrappers, err := os.Open(fifo)
		require.NoError(t, err)
		lines := bufio.NewReader(wrappers)
		for range 3 { // one for each client
			_, err = lines.ReadString('\n')
			require.NoError(t, err)
		}
		require.NoError(t, cmd.Process.Signal(test.signal))
		_, err = io.ReadAll(lines)
		require.NoError(t, err)
		require.Error(t, <-exited)
		require.NoError(t, wrappers.Close())
	}
}

func buildCLI(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "redlock")
	built, err := exec.Command("go", "build", "-o", path, "github.com/quorumlock/redlock/cmd/redlock").CombinedOutput()
	require.NoError(t, err, "%s", built)
	return path
}

func TestSoakRedlockRunPassesTheSafeScenariosOnRealServers(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	status, out := command(t, "-backend", "process", "-scenario", "all,minority-down,short-resets", "-command", buildCLI(t)+" run -fencing job-1", "-out", t.TempDir())
	requirePass(t, status, out)
	require.Contains(t, out, "PASS: 7 of 7 scenarios passed")
	require.Contains(t, out, "run -scenario conformance")
}

func TestSoakAWrapperThatTakesNoLockFails(t *testing.T) {
	soak.Only(t)
	status, out := command(t, "-scenario", "minority-killed", "-duration", "5s", "-command", "env", "-out", t.TempDir())
	require.Equal(t, exitFail, status, out)
	require.Contains(t, out, "FAIL: two clients held the lock")
}

func TestACommandThatCannotStartEndsTheRunWithItsErrorOutput(t *testing.T) {
	t.Parallel()
	status, out := chaos(t, "-scenario", "partition", "-duration", "1h", "-command", `printf 'no module \033[31mtooz\nversion 1\n' >&2; false`)
	require.Equal(t, exitCannotRun, status, out)
	require.Contains(t, out, "the command cannot start")
	require.Contains(t, out, "no module ?[31mtooz")
}

func TestAScenarioIsReadBeforeTheServersAreConfirmed(t *testing.T) {
	status, out := chaos(t, "-scenario", "absent.yaml,missing.yaml", "-backend", "urls", "-urls", "redis://"+forbiddenAddr(t))
	require.Equal(t, exitCannotRun, status, out)
	require.Contains(t, out, "absent.yaml is neither")
	require.Contains(t, out, "missing.yaml is neither")
	require.NotContains(t, out, "-yes")
}

func TestCheckPrintsAScenarioThatLoadsAgain(t *testing.T) {
	status, out := chaos(t, "-scenario", "partition", "-check", "-ttl", "4 seconds")
	require.Equal(t, exitPass, status, out)
	require.Contains(t, out, "# With seed 1, at 2s: partition for 4s, nodes 1 and 2, client 1\n")
	require.Contains(t, out, "breaks no assumption")
	status, again := chaos(t, "-scenario", scenarioFile(t, out), "-check")
	require.Equal(t, exitPass, status, again)
	require.Equal(t, out, again)
}

func TestTheTTLFlagKeepsTheTimesOfAUsersScenario(t *testing.T) {
	_, out := chaos(t, "-scenario", scenarioFile(t, "faults: [{fault: pause-client, at: 1s, for: 3s}]"), "-check", "-ttl", "1min")
	require.Contains(t, out, "ttl: 1m")
	require.Contains(t, out, "at 1s: pause-client for 3s, the holder")
}

func TestAllStandsForTheScenariosThatKeepTheAssumptionsAndFitTheBackend(t *testing.T) {
	names := func(args ...string) []string {
		return checkedValues(t, "name", append(args, "-scenario", "all,partition")...)
	}
	require.Equal(t, []string{"crashed-holder", "extend-errors", "minority-killed", "partition", "rolling-restart"}, names())
	require.Equal(t, []string{"crashed-holder", "extend-errors", "partition"}, names("-backend", "urls", "-urls", forbiddenURLs(t, 3)))
}

func readJUnit(t *testing.T, path string) junitSuite {
	t.Helper()
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	var file struct {
		Suite junitSuite `xml:"testsuite"`
	}
	require.NoError(t, xml.Unmarshal(data, &file))
	return file.Suite
}

// The command never grants the lock, so the verdict is the same on a machine of any speed.
func TestAListRunsEveryScenarioAndEscapesItsText(t *testing.T) {
	t.Parallel()
	const brief = "nodes: 1\nttl: 100ms\nduration: 100ms\nrecovery: 100ms\nfaults: []\n"
	folder, second := t.TempDir(), filepath.Join(t.TempDir(), "second.yaml")
	require.NoError(t, os.WriteFile(second, []byte(brief+`name: "<b>\e[31m../up"`+"\n"+`description: "\e]0;T\a \u202e"`), 0o666))
	junit := filepath.Join(folder, "results", "junit.xml")
	status, out := chaos(t, "-scenario", scenarioFile(t, brief)+", "+second, "-command", "false", "-out", folder, "-junit", junit)
	require.Equal(t, exitInconclusive, status, out)
	require.Contains(t, out, "INCONCLUSIVE: 0 of 2 scenarios passed; INCONCLUSIVE in mine and second")
	require.False(t, strings.ContainsAny(out, "\x1b\a\u202e"), "%q", out)
	require.Equal(t, "INCONCLUSIVE", summary(t, filepath.Join(folder, "second")).Result)
	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	require.Contains(t, string(page), `href="second/summary.json"`)

	suite := readJUnit(t, junit)
	require.Equal(t, 2, suite.Errors)
	require.Equal(t, "second", suite.Cases[1].Name)
	require.Contains(t, suite.Cases[1].Error.Message, "never connected")
}

func TestJUnitReplacesEarlierResultsEvenIfNothingRuns(t *testing.T) {
	folder := t.TempDir()
	junit := filepath.Join(folder, "junit.xml")
	require.NoError(t, writeJUnit(junit, []testCase{{name: "a"}, {name: "b", status: exitFail, reason: "<&\x1b"}, {name: "c", skipped: "no kill"}}))
	suite := readJUnit(t, junit)
	require.Equal(t, []int{3, 1, 0, 1}, []int{suite.Tests, suite.Failures, suite.Errors, suite.Skipped})
	require.Equal(t, "FAIL: <&\uFFFD", suite.Cases[1].Failure.Message)

	for args, want := range map[string]string{"absent.yaml": "neither a file", "flush -command ./absent": "cannot start"} {
		status, out := chaos(t, strings.Fields("-out "+folder+" -junit "+junit+" -scenario "+args)...)
		require.Equal(t, exitCannotRun, status, out)
		suite = readJUnit(t, junit)
		require.Equal(t, 1, suite.Tests)
		require.Contains(t, suite.Cases[0].Error.Message, want)
	}
}

func TestSoakASlowWrapperGetsAVerdictOnTheFirstRun(t *testing.T) {
	soak.Only(t)
	status, out := command(t, "-scenario", "crashed-holder", "-command", "sleep 1; "+buildCLI(t)+" run job-1", "-out", t.TempDir())
	requirePass(t, status, out)
	require.Contains(t, out, "scaled by")

	status, out = command(t, "-scenario", "crashed-holder", "-command", "sleep 1; env", "-out", t.TempDir())
	require.Equal(t, exitFail, status, out)
}

func TestTheAdvisedTTLComesWithADurationIfTheUserSetOne(t *testing.T) {
	result := &harness.Result{NeededTTL: 11 * time.Second, History: &history.History{Header: history.Header{MaxTTL: 2 * time.Second, Length: 10 * time.Second}}}
	for args, want := range map[string]string{
		"-scenario crashed-holder -ttl 2s":                            "rerun with -ttl 11s",
		"-scenario crashed-holder -ttl 2s -duration 10s":              "rerun with -ttl 11s -duration 55s",
		"-scenario " + scenarioFile(t, "{duration: 10s, faults: []}"): "rerun with -ttl 11s -duration 55s",
	} {
		_, mode, err := parseMode(strings.Fields(args)...)
		require.NoError(t, err)
		m := mode.(*scenarioMode)
		require.NoError(t, m.load())
		require.Equal(t, want, m.ttlAdvice(m.runs[0], result))
	}
}
