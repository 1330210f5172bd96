//go:build go1.25

package tests

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/redlocktest"
)

// lostReplies are the ways in which a node carries out a command and nobody
// learns of it.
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

// faults are those that last, for one node.
var faults = map[string]func(n *redlocktest.Node){
	"down":   (*redlocktest.Node).Down,
	"hung":   (*redlocktest.Node).Hang,
	"slow":   func(n *redlocktest.Node) { n.Slow(time.Second) },
	"broken": func(n *redlocktest.Node) { n.Answer(errors.New("LOADING dataset in memory")) },
}

// hiccups are faults that go by; both make and mend act on every node.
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
	"deaf": { // carries out, and nobody learns of it
		func(n *redlocktest.Node) { n.DropReplies(1_000_000) },
		func(n *redlocktest.Node) { n.DropReplies(0) },
	},
}

// mute makes node 3 a suspect with a long pause, although it answers again.
func makeRecoveredSuspect(t *testing.T, c *fixture) {
	t.Helper()
	const many = 1_000_000
	c.nodes[2].DropReplies(many)
	probe(t, c)
	c.nodes[2].DropReplies(0)
}

// probe gives the client the time and the opportunities to find out about its nodes.
func probe(t *testing.T, c *fixture) {
	t.Helper()
	for i := range 100 {
		lock, err := c.client.TryAcquire(t.Context(), fmt.Sprint("probe ", i), time.Second)
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		time.Sleep(nodeTimeout)
	}
}
