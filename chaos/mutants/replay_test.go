//go:build !race

package main

import (
	"errors"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

// This test disables only preemption. The runtime's random choices stay random, so the simulation
// must not depend on them.
func TestTheSameSeedMakesTheSameHistoryWithoutPreemption(t *testing.T) {
	if testing.Short() {
		t.Skip("recompiles the standard library")
	}
	files, err := runtimeFiles(t.Context(), ".", preemptionEdits)
	if errors.Is(err, errDownloadedToolchain) {
		t.Skip(err)
	}
	require.NoError(t, err)
	overlay, err := writeOverlay(".", t.TempDir(), nil, files)
	require.NoError(t, err)

	const test = "TestTheSameSeedMakesTheSameHistory"
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-v", "-run", test, "../sim", "-sim.repeat=10").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+test+" ")
}
