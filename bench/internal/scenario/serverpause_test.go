package scenario

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestHandshakesAreCountedAfterAPause(t *testing.T) {
	process.Need(t)
	f, err := fleet.StartTLS(t.Context(), 2)
	require.NoError(t, err)
	defer f.Close()
	paused, resumed, err := pauseNodes(t.Context(), f.Nodes)
	require.NoError(t, err)
	assert.GreaterOrEqual(t, resumed.Sub(paused), pauseLength)

	config, handshakes := countHandshakes(f.Config)
	for _, addr := range f.TLSAddrs {
		conn, err := tls.Dial("tcp", addr, config)
		require.NoError(t, err)
		require.NoError(t, conn.Close())
	}
	assert.EqualValues(t, 2, handshakes.Load())
}
