package tests

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/redlocktest"
)

// lostReplies are faults in which a node executes a command, but the client gets no timely reply.
var lostReplies = map[string]func(n *redlocktest.Node){
	"the reply is dropped": func(n *redlocktest.Node) { n.DropReplies(1) },
	"the connection breaks": func(n *redlocktest.Node) {
		n.Slow(20 * time.Millisecond)
		time.AfterFunc(time.Millisecond, func() {
			n.Slow(0)
			n.Down()
			n.Up()
		})
	},
	"the reply is too late": func(n *redlocktest.Node) {
		n.Slow(time.Minute)
		time.AfterFunc(time.Millisecond, func() { n.Slow(0) })
	},
	"the command is late, too": func(n *redlocktest.Node) { n.DeliverLate(1, 30*time.Millisecond) },
}

// faults are the persistent failures of a single node.
var faults = map[string]func(n *redlocktest.Node){
	"down":   (*redlocktest.Node).Down,
	"hung":   (*redlocktest.Node).Hang,
	"slow":   func(n *redlocktest.Node) { n.Slow(time.Second) },
	"broken": func(n *redlocktest.Node) { n.Answer(errors.New("LOADING dataset in memory")) },
}

// transientFaults are temporary node failures. Each has one function that starts the failure and
// one that ends it.
var transientFaults = map[string]struct{ make, end func(n *redlocktest.Node) }{
	"down": {(*redlocktest.Node).Down, (*redlocktest.Node).Up},
	"hung": {(*redlocktest.Node).Hang, (*redlocktest.Node).Resume},
	"loading": {
		func(n *redlocktest.Node) { n.Answer(errors.New("LOADING dataset in memory")) },
		func(n *redlocktest.Node) { n.Answer(nil) },
	},
	"too slow": {
		func(n *redlocktest.Node) { n.Slow(time.Minute) },
		func(n *redlocktest.Node) { n.Slow(0) },
	},
	"deaf": { // executes commands, but never replies
		func(n *redlocktest.Node) { n.DropReplies(1_000_000) },
		func(n *redlocktest.Node) { n.DropReplies(0) },
	},
}

// makeRecoveredSuspect lets requests to nodes[2] time out until the client treats it as a suspect
// and probes it rarely. The node then works again, but the client has not noticed yet.
func makeRecoveredSuspect(t *testing.T, c *fixture) {
	t.Helper()
	const many = 1_000_000
	c.nodes[2].DropReplies(many)
	probe(t, c)
	c.nodes[2].DropReplies(0)
}

// probe acquires and releases locks for five seconds, so that the client detects failed nodes.
func probe(t *testing.T, c *fixture) {
	t.Helper()
	for i := range 100 {
		lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("probe ", i), time.Second)
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(nodeTimeout)
	}
}
