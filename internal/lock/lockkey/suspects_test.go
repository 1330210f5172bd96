package lockkey

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/roundstate"
	"github.com/quorumlock/redlock/node"
)

// A release withdraws an extension between its submission and its dispatch to a suspect. If
// that answered request became the probe, nothing would ever free the probe slot.
func TestAWithdrawnRequestDoesNotBecomeTheProbe(t *testing.T) {
	var nodes []node.Node
	for _, name := range []string{"a", "b", "c"} {
		nodes = append(nodes, node.Func(name, func(context.Context, *node.Command) node.Answer { return node.Answer{Vote: node.VoteYes} }))
	}
	set := nodeset.New(nodes, nodeset.Config{Clock: clock.System(), Errors: nodeset.Errors{Suspect: errors.New("suspect")}})
	defer set.Close()
	key := New(&Spec{Env: &Env{Nodes: set}, Key: "job", NodeTimeout: time.Minute})
	command, suspect := key.tracker.command(node.OpExtend, time.Minute), set.Members[2]
	suspect.Observe(&node.Request{Command: &command}, nodeset.Observation{Answer: timedOut})

	r := newRound(&key.tracker, roundstate.Check, command)
	r.state.Nodes = nodeset.Bit(2)
	actions := r.begin(nil)
	key.Retire(time.Minute)
	require.True(t, r.requests[2].IsAnswered())
	roundstate.Run(actions)

	assert.True(t, suspect.Admit(&node.Request{Command: &command}), "the probe slot is free")
	assert.False(t, suspect.Admit(&node.Request{Command: &command}), "a suspect gets one probe at a time")
}
