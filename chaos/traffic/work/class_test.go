package work

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/internal/interrupt"
	"github.com/quorumlock/redlock/node"
)

func TestErrorRepliesAreAKnownOutageOnlyIfHealthAgrees(t *testing.T) {
	for name, c := range map[string]struct {
		state redlock.NodeState
		vote  node.Vote
		want  string
	}{
		"the node rejects the call":      {state: redlock.NodeFaulty, vote: node.VoteError, want: interrupt.KnownOutage},
		"the node rejects other calls":   {state: redlock.NodeFaulty, vote: node.VoteYes, want: interrupt.OutOfTime},
		"the client knows of a recovery": {state: redlock.NodeUp, vote: node.VoteError, want: interrupt.OutOfTime},
	} {
		err := &redlock.QuorumError{
			Class: redlock.ErrNoQuorum, Need: 1, WaitLimit: time.Millisecond,
			Nodes: []redlock.NodeResult{{Node: "a", Vote: c.vote}},
		}
		assert.Equal(t, c.want, interruptOf(err, []redlock.NodeHealth{{Node: "a", State: c.state}}), name)
	}
}
