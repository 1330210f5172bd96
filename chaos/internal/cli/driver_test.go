package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func TestADriverThatExitsIsNotAFailureOfTheLock(t *testing.T) {
	t.Parallel()
	status, out := chaos(t, "-scenario", "conformance", "-driver", "echo @@ ok; read -r request; echo out of memory >&2; exit 9")
	require.Equal(t, exitCannotRun, status, out)
	require.Contains(t, out, "it exited (exit status 9)\nIts output ends with:\n  out of memory")
}

func TestTheOutputOfADriverGoesToTheReport(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	scenario := scenarioFile(t, "{nodes: 1, clients: 2, ttl: 100ms, duration: 100ms, recovery: 100ms, faults: []}")
	status, out := chaos(t, "-scenario", scenario, "-out", folder, "-driver", "echo hello; echo @@ ok; while read -r request; do echo @@ held; done")
	require.Equal(t, exitInconclusive, status, out)

	text, err := os.ReadFile(filepath.Join(folder, report.StderrFile))
	require.NoError(t, err)
	require.Equal(t, "== client-1\nhello\n== client-2\nhello\n", string(text))
}

// exampleDriver returns a command that runs the Python example, after replacing pairs of old and new text.
func exampleDriver(t *testing.T, pairs ...string) string {
	t.Helper()
	const python = "/usr/bin/python3" // the interpreter that has the system's packages
	testbed.Need(t, "process", exec.Command(python, "-c", "import redis").Run())

	source, err := os.ReadFile("../../../examples/redlock-driver.py")
	require.NoError(t, err)
	for i := 0; i < len(pairs); i += 2 {
		require.Contains(t, string(source), pairs[i])
	}

	path := filepath.Join(t.TempDir(), "driver.py")
	require.NoError(t, os.WriteFile(path, []byte(strings.NewReplacer(pairs...).Replace(string(source))), 0o666))
	return python + " " + path
}

func TestSoakTheExampleDriverFollowsTheRules(t *testing.T) {
	soak.Only(t)
	for want, edits := range map[string][]string{
		"PASS: 6 of 6 rules passed":               nil,
		"PASS: 4 of 6 rules passed, 2 not tested": {`["extend", `, `["omitted", `, `["remaining"]`, `["omitted"]`},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			status, out := command(t, "-scenario", "conformance", "-driver", exampleDriver(t, edits...), "-parallel", "5", "-out", t.TempDir())
			requirePass(t, status, out)
			require.Contains(t, out, want)
		})
	}
}

func TestSoakAnExtensionThatAlwaysSucceedsFailsOnceTheUserFollowsTheAdvice(t *testing.T) {
	soak.Only(t)
	const extension = `"EVAL", EXTEND, 1, self.name, self.token, ttl)`
	edits := []string{"return self._renew(ttl, " + extension, "return self.nodes.agree(" + extension + " or True"}

	status, out := command(t, "-scenario", "conformance", "-driver", exampleDriver(t, edits...), "-parallel", "5", "-out", t.TempDir())
	requirePass(t, status, out)
	text := strings.Join(strings.Fields(out), " ")
	require.Regexp(t, string(rules.Ownership)+` NOT TESTED in late-requests: [^:]* rerun with "remaining" answered by "unsupported"`, text)
	require.Contains(t, text, "PASS: 4 of 6 rules passed, 2 not tested")

	edits = append(edits, `["remaining"]`, `["omitted"]`)
	status, out = command(t, "-scenario", "conformance", "-driver", exampleDriver(t, edits...), "-parallel", "5", "-out", t.TempDir())
	skipIfInconclusive(t, status, out)
	text = strings.Join(strings.Fields(out), " ")
	require.Regexp(t, string(rules.Ownership)+` FAIL [^.]* Extend succeeded after its lock had expired`, text)
	require.Regexp(t, string(rules.Majority)+` FAIL [^.]* Extend succeeded, although only 2 of 5 nodes agreed`, text)
}

func TestSoakAMistakeInTheExampleDriverFailsItsRule(t *testing.T) {
	soak.Only(t)
	for name, test := range map[string]struct {
		right, wrong string
		scenario     string
		rule         rules.Rule
	}{
		"no elapsed time": {right: "start + ttl", wrong: "now() + ttl", scenario: "slow-replies", rule: rules.Validity},
		"no drift":        {right: "ttl - drift", wrong: "ttl", scenario: "slow-replies", rule: rules.Validity},
		"no rollback":     {right: "self.release()", wrong: "", scenario: "lost-replies", rule: rules.Rollback},
	} {
		t.Run(name, func(t *testing.T) {
			folder := t.TempDir()
			status, out := command(t, "-scenario", test.scenario, "-driver", exampleDriver(t, test.right, test.wrong), "-out", folder)
			skipIfInconclusive(t, status, out)
			require.Equal(t, exitFail, status, out)

			checks := summary(t, folder).Checks
			require.Equal(t, test.rule.CheckName(), checks[len(checks)-1].Name, out)
		})
	}
}
