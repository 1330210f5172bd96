package model

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// A holder's value is on the first node. It is on the second node only in the middle of that node's
// backlog, where a call sees it. The call's ErrHeld is then true.
func TestTheModelSeesAValueThatABacklogSetsAndDeletes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newModelWorld(modelScenario{nodes: 3, names: []string{"a"}})
		call := &modelCall{name: "a", try: true}
		holder, caller := strings.Repeat("0", 40)+"/holder", strings.Repeat("1", 40)+"/caller"
		send := func(op node.Op, value string) {
			command := &node.Command{Op: op, Key: call.name, Value: value, TTL: time.Minute}
			w.nodes[1].Send(node.NewRequest(command, time.Second, func(node.Answer) {}))
		}
		w.nodes[0].Set(call.name, holder, time.Minute)
		w.nodes[1].Hang()
		send(node.OpAcquire, holder)
		send(node.OpRelease, caller)
		send(node.OpRelease, holder)
		w.recoverNode(1)

		w.model.checkSkip(call, &redlock.QuorumError{Class: redlock.ErrHeld, Nodes: []redlock.NodeResult{{Holder: "holder"}}})
		assert.Equal(t, 1, w.log.features["skip"], "the check applies")
		assert.Empty(t, w.log.violation)
	})
}
