package mutants

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A trial is a test of the package in dir, which is relative to the library.
type trial struct{ dir, test string }

// unoptimized speeds up the compilation of our packages, which takes longer than the trials do.
const unoptimized = "-gcflags=github.com/quorumlock/redlock/...=-N -l -dwarf=false"

// testDeclaration matches the start of a test, up to its parameters.
var testDeclaration = regexp.MustCompile(`(?m)^func Test\w+\(t `)

// declaration returns the match of testDeclaration for the trial's test.
func (tr trial) declaration() string { return "func " + tr.test + "(t " }

// sources returns the test files of the trial's package.
func (tr trial) sources(t *testing.T) overlay {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join(library, tr.dir))
	require.NoError(t, err)
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)

	files := overlay{}
	for _, entry := range entries {
		if path := filepath.Join(dir, entry.Name()); strings.HasSuffix(path, "_test.go") {
			data, err := os.ReadFile(path)
			require.NoError(t, err)
			files[path] = string(data)
		}
	}
	return files
}

// isIn reports whether one of the files declares the trial's test.
func (tr trial) isIn(files overlay) bool {
	for _, text := range files {
		if strings.Contains(text, tr.declaration()) {
			return true
		}
	}
	return false
}

// buildWith builds the trial with the mutated files, and returns the program. It renames the package's
// other tests to _, for which the compiler generates no code.
func (tr trial) buildWith(t *testing.T, mutated overlay) (program string) {
	t.Helper()
	files := tr.sources(t)
	for path, text := range files {
		files[path] = testDeclaration.ReplaceAllStringFunc(text, func(declaration string) string {
			if declaration == tr.declaration() {
				return declaration
			}
			return "func _(t "
		})
	}

	maps.Copy(files, mutated)
	return buildTests(t, t.TempDir(), tr.dir, files, unoptimized)
}

// run runs the trial in a program that has the tests of its package. flags override the defaults.
func (tr trial) run(t *testing.T, program string, flags ...string) (_ verdict, output string) {
	cmd := exec.CommandContext(t.Context(), program, "-test.run=^"+tr.test+"$", "-test.v", "-test.failfast", "-test.timeout=2m")
	cmd.Args = append(cmd.Args, flags...)
	cmd.Dir = filepath.Join(library, tr.dir)
	data, err := cmd.CombinedOutput()

	output = string(data)
	if err != nil {
		output += err.Error()
	}
	return tr.judge(output, err == nil), output
}

// A verdict is the result of one run of a trial. Only failed kills a mutant.
type verdict string

const (
	passed       verdict = "passed"
	failed       verdict = "failed"
	inconclusive verdict = "inconclusive" // the test did not run, skipped, timed out or was aborted
)

// judge returns the verdict for the output of -test.v. succeeded means that the exit status was 0.
func (tr trial) judge(output string, succeeded bool) verdict {
	reports := func(result string) bool { return strings.Contains(output, "\n--- "+result+": "+tr.test+" (") }
	switch {
	case succeeded && reports("PASS"):
		return passed
	case !succeeded && reports("FAIL"):
		return failed
	default:
		return inconclusive
	}
}

func TestOnlyAFailureOfTheNamedTestIsAKill(t *testing.T) {
	const started = "=== RUN   TestLock\n"
	for _, c := range []struct {
		name      string
		output    string
		succeeded bool
		want      verdict
	}{
		{name: "pass", output: started + "--- PASS: TestLock (0.00s)\nPASS\n", succeeded: true, want: passed},
		{name: "failure", output: started + "--- FAIL: TestLock (0.00s)\nFAIL\n", want: failed},
		{name: "no such test", output: "testing: warning: no tests to run\nPASS\n", succeeded: true, want: inconclusive},
		{name: "skip", output: started + "--- SKIP: TestLock (0.00s)\nPASS\n", succeeded: true, want: inconclusive},
		{name: "timeout", output: started + "panic: test timed out after 2m0s\n", want: inconclusive},
		{name: "killed process", output: started + "signal: killed", want: inconclusive},
		{name: "panic before the test", output: "panic: assignment to entry in nil map\n", want: inconclusive},
		{name: "failure in TestMain", output: started + "--- PASS: TestLock (0.00s)\nPASS\nleaked goroutines\n", want: inconclusive},
		{name: "failure of another test", output: started + "--- FAIL: TestLockSet (0.00s)\nFAIL\n", want: inconclusive},
	} {
		assert.Equal(t, c.want, trial{test: "TestLock"}.judge(c.output, c.succeeded), c.name)
	}
}
