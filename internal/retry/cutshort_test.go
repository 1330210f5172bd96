package retry

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/node"
)

func TestAKeyThatVanishedFromTheOnlyNodeIsNoReasonToSkipAJob(t *testing.T) {
	vanished := Failure{Replies: make(nodeset.Partial, 1)}
	vanished.Replies[0].Vote = node.VoteForeign

	var loop Loop
	assert.Equal(t, Held, loop.cutShort(vanished).Class)

	loop.planner.Confirm = true
	assert.NotEqual(t, Held, loop.cutShort(vanished).Class)
}
