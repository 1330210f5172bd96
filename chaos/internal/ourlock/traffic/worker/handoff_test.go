package worker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/tracking"
	"github.com/quorumlock/redlock/node"
)

type trackingNode struct {
	node.Node
	keys []string
}

func (n *trackingNode) Track(key, _ string, _ tracking.Watch) { n.keys = append(n.keys, key) }

func TestANodeThatPausesHandoffsStillTracksKeys(t *testing.T) {
	inner := &trackingNode{}
	wrapped := new(handoffPause).wrap([]node.Node{inner})[0]
	require.Implements(t, (*tracking.Tracker)(nil), wrapped)

	wrapped.(tracking.Tracker).Track("job", "value", tracking.Watch{})
	require.Equal(t, []string{"job"}, inner.keys)
}
