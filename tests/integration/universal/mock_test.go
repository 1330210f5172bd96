package universal_test

import (
	"testing"
	"time"

	"github.com/go-redis/redismock/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/tests/integration/internal/fixture"
)

func TestARedismockClientTakesNoRealLock(t *testing.T) {
	t.Parallel()
	server := process.Nodes(t, 1, process.Config{})[0]
	rdb, _ := redismock.NewClientMock()
	rdb.Options().Addr = server.Addr() // stands for a developer's server on localhost:6379

	_, err := fixture.FromUniversal(t, rdb).Acquire(t.Context(), "job", time.Hour)

	var failure *redlock.QuorumError
	require.ErrorAs(t, err, &failure)
	assert.ErrorIs(t, failure.Nodes[0].Err, node.ErrConfig)
	assert.ErrorContains(t, err, "use miniredis or redlocktest")
	keys, err := server.Do("DBSIZE")
	require.NoError(t, err)
	assert.Zero(t, keys)
}
