package main_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

// This is "go run ./bench -quick", one scenario at a time so that a stall affects only
// the scenario that was running.
func TestSoakQuickRunMatchesItsPredictions(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	program := filepath.Join(t.TempDir(), "bench")
	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".").CombinedOutput()
	require.NoError(t, err, "%s", output)
	for _, s := range scenario.All {
		t.Run(s.Name, func(t *testing.T) {
			timing := soak.Begin(t)
			output, err := exec.CommandContext(t.Context(), program, "-quick", "-only", s.Name, "-out", t.TempDir()).CombinedOutput()
			require.NoError(timing, err, "%s", output)
		})
	}
}
