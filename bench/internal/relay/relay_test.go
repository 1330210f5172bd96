package relay_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/relay"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestRelayReachesEachTargetNoSoonerThanTheRTT(t *testing.T) {
	const rtt = 20 * time.Millisecond
	f, err := fleet.Start(t.Context(), fleet.Embedded, 2)
	require.NoError(t, err)
	defer f.Close()
	r, err := relay.Start(f.Addrs(), rtt)
	require.NoError(t, err)
	defer func() { assert.NoError(t, r.Close()) }()
	for i, node := range f.Nodes {
		start := time.Now()
		_, err := process.Do(r.Addrs[i], "SET", "key", "value")
		require.NoError(t, err)
		assert.GreaterOrEqual(t, time.Since(start), rtt)
		keys, err := node.Keys()
		require.NoError(t, err)
		assert.Equal(t, 1, keys)
	}
	_, err = r.MaxLag()
	assert.NoError(t, err)
}
