//go:build unix

package run

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const modelTimeLayout = "01-02 15:04:05.000000"

// A modelLine is an entry of a simulation's log.
type modelLine struct {
	at   time.Time
	text string
}

// report fails t with the violations. The seed alone may not reproduce them, so report saves the
// log in a file that outlasts the test. Only that file has the nodes' commands, of which there can
// be many thousands.
func (m *modelChecker) report(t *testing.T, seed uint64) {
	t.Helper()
	summary := fmt.Sprintf("seed %d, %d nodes, RetryMax %v:\n%s\n", seed, m.nodes, m.retryMax, strings.Join(m.violations, "\n"))
	replay := fmt.Sprintf("replay: go test ./cmd/redlock/internal/run -run RandomSchedules -model.seed %d -model.seeds 1 -count 100 -failfast", seed)
	t.Error(summary + replay)
	if !*modelKeepGoing {
		t.Log("log:\n" + modelFormat(m.log))
	}

	file, err := os.CreateTemp("", fmt.Sprintf("redlock-jobs-seed-%d-*.log", seed))
	require.NoError(t, err)
	_, err = file.WriteString(summary + replay + "\n" + modelFormat(m.logWithCommands()))
	require.NoError(t, file.Close())
	require.NoError(t, err)
	t.Logf("the log with the nodes' commands is in %s", file.Name())
}

// logWithCommands returns the log and the commands that the nodes received, in order of time.
func (w *modelWorld) logWithCommands() []modelLine {
	lines := slices.Clone(w.log)
	for n, server := range w.servers {
		for _, c := range server.Commands() {
			lines = append(lines, modelLine{at: modelLatest(c.Arrived, c.Done), text: fmt.Sprintf("    node %d: %s", n, modelDescribe(c))})
		}
	}

	slices.SortStableFunc(lines, func(a, b modelLine) int { return a.at.Compare(b.at) })
	return lines
}

// modelDescribe returns a command and its result in one line.
func modelDescribe(c redlocktest.Record) string {
	text := fmt.Sprintf("%v %s", c.Op, c.Key)
	if c.Op != node.OpLook {
		text += fmt.Sprintf(" %q", c.Value)
	}
	if c.TTL > 0 {
		text += fmt.Sprintf(" for %v", c.TTL)
	}
	if c.Done.IsZero() {
		return text + ": not executed"
	}

	text += fmt.Sprintf(": %v", c.Answer.Vote)
	if c.Answer.Value != "" {
		text += fmt.Sprintf(" %q", c.Answer.Value)
	}
	if c.Answer.Err != nil {
		text += fmt.Sprintf(" (%v)", c.Answer.Err)
	}
	if c.Done.After(c.Arrived) {
		text += fmt.Sprintf(", %v after its arrival", c.Done.Sub(c.Arrived))
	}
	return text
}

func modelFormat(lines []modelLine) string {
	var text strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&text, "%s  %s\n", line.at.UTC().Format(modelTimeLayout), line.text)
	}
	return text.String()
}
