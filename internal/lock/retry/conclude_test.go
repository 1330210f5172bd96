package retry

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
)

func TestAKeyThatVanishedFromTheOnlyNodeIsNoReasonToSkipAJob(t *testing.T) {
	vanished := Failure{Replies: make(nodeset.Partial, 1)}
	vanished.Replies[0].Vote = node.VoteForeign

	var loop Loop
	assert.NotEqual(t, Held, loop.classifyInconclusive(vanished).Class, "a Try call")

	loop.planner.Wait = true
	assert.Equal(t, Held, loop.classifyInconclusive(vanished).Class)

	loop.planner.SkipHeld = true
	assert.NotEqual(t, Held, loop.classifyInconclusive(vanished).Class)
}
