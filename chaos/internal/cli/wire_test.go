package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/testbed"
)

func TestTheRealWireIsAsPromisedInSimulatedTime(t *testing.T) {
	t.Parallel()
	count := "12"
	if testing.Short() || testbed.Race {
		count = "3"
	}
	for _, name := range []string{"random", "connections"} {
		status, out := chaos(t, "-backend", "wire", "-plan", name, "-schedules", count)
		require.Equal(t, exitPass, status, out)
		require.Contains(t, out, "overlaps 0")
	}
}
