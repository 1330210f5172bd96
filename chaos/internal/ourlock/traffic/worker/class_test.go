package worker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/node"
)

func TestErrorRepliesAreAKnownOutageOnlyIfHealthAgrees(t *testing.T) {
	for name, c := range map[string]struct {
		state redlock.NodeState
		vote  node.Vote
		want  string
	}{
		"the node rejects the call":      {state: redlock.NodeFaulty, vote: node.VoteError, want: history.KnownOutage},
		"the node rejects other calls":   {state: redlock.NodeFaulty, vote: node.VoteYes, want: history.OutOfTime},
		"the client knows of a recovery": {state: redlock.NodeUp, vote: node.VoteError, want: history.OutOfTime},
	} {
		err := &redlock.QuorumError{
			Class: redlock.ErrNoQuorum, Need: 1, WaitLimit: time.Millisecond,
			Nodes: []redlock.NodeResult{{Node: "a", Vote: c.vote}},
		}
		assert.Equal(t, c.want, interruptOf(err, []redlock.NodeHealth{{Node: "a", State: c.state}}), name)
	}
}
