package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/docker"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// Containers are the closest backend to separate machines: each node has its own address, network
// and clock.
func TestSoakAShortAttackOnContainers(t *testing.T) {
	soak.Only(t)
	image := docker.Need(t)
	status, out := chaos(t, "-backend", "docker", "-image", image, "-duration", "8s", "-faults", "kill,restart-late,pause,cut,clock-rate")
	requirePass(t, status, out)
	require.Contains(t, out, "Plan attack, seed 1 (assumptions hold): no violation")
	require.Contains(t, out, "(assumption broken): expected violation\n")
	for _, fault := range []string{"kill", "restart-late", "pause", "cut", "clock-rate"} {
		require.Contains(t, out, "\n"+fault+" ", "struck")
	}
	t.Log(out)
}

func TestWithoutAnEngineOrAnImageItCannotRun(t *testing.T) {
	docker.Need(t)
	status, out := chaos(t, "-backend", "docker", "-image", "redlock-no-such-image:1")
	require.Equal(t, exitCannotRun, status)
	require.Contains(t, out, `docker pull redlock-no-such-image:1`)

	t.Setenv("DOCKER_HOST", "unix://"+t.TempDir()+"/none")
	status, out = chaos(t, "-backend", "docker")
	require.Equal(t, exitCannotRun, status)
	require.Contains(t, out, "no engine answers")
	require.NotContains(t, strings.ToLower(out), "panic")
}
