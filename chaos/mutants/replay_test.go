//go:build !race

package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	modelSeed      = flag.Uint64("model.seed", 1, "the seed of tests/model to replay")
	modelSchedules = flag.Int("model.schedules", 3, "the number of goroutine schedules with which to run that seed")
)

// This test disables only preemption. The runtime's random choices stay random, so the simulation
// must not depend on them.
func TestTheSameSeedMakesTheSameHistoryWithoutPreemption(t *testing.T) {
	skipUnlessSelected(t)
	files, err := runtimeFiles(t.Context(), ".", preemptionEdits)
	if errors.Is(err, errDownloadedToolchain) {
		t.Skip(err)
	}
	require.NoError(t, err)
	overlay, err := writeOverlay(".", t.TempDir(), nil, files)
	require.NoError(t, err)

	const test = "TestTheSameSeedMakesTheSameHistory"
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", overlay, "-vet=off", "-v", "-run", test, "../internal/ourlock/sim", "-sim.repeat=10").CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: "+test+" ")
}

// With its flags, this test is also the way to reproduce a failure of tests/model.
func TestReplaysOfAModelSeedHaveTheSameOperations(t *testing.T) {
	skipUnlessSelected(t)
	module, err := moduleFolder(t.Context())
	require.NoError(t, err)
	scheduler, err := schedulerFiles(t.Context(), module, nil)
	if errors.Is(err, errDownloadedToolchain) {
		t.Skip(err)
	}
	require.NoError(t, err)
	reproducible, err := newBuild(t.Context(), module, filepath.Join(t.TempDir(), "build"), "the model", nil, scheduler)
	require.NoError(t, err)
	model, err := reproducible.tests("tests/model")
	require.NoError(t, err)

	replay := func() (checksums []string) {
		cmd := exec.CommandContext(t.Context(), model, "-test.v", "-test.failfast", "-test.run=^TestModel",
			fmt.Sprint("-test.count=", *modelSchedules), fmt.Sprint("-model.seed=", *modelSeed), "-model.seeds=1")
		cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return regexp.MustCompile(`checksum of the operations: \w+`).FindAllString(string(out), -1)
	}
	first := replay()
	require.NotEmpty(t, first)
	require.Equal(t, first, replay())
}
