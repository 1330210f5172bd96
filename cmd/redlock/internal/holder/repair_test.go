package holder

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/node"
)

// A live holder restores its value on a node that lacks the key, as long as a quorum has the value.

func TestTheFirstMarkOutlastsTheSlowestSwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, g := abandonedLock(t)
		nodes[1].Slow(g.Timeout / 3)
		nodes[2].Slow(g.Timeout / 3)

		c := newClaim(g, "n", gone)
		c.take(time.Millisecond)
		for _, n := range nodes {
			value, _, _ := n.Get("n")
			assert.Equal(t, c.mark(), value)
		}
	})
}

func TestANodeThatIsRepairedDuringTheSwapsGetsTheMark(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, g := abandonedLock(t)
		nodes[0].Delete("n")
		nodes[1].Slow(g.Timeout / 3)
		nodes[2].Down() // the holder may still reach this node
		time.AfterFunc(g.Timeout/10, func() { nodes[0].Set("n", gone, time.Hour) })

		c := newClaim(g, "n", gone)
		assert.Equal(t, 2, direct.Count(c.take(time.Minute), node.VoteYes))
		value, _, _ := nodes[0].Get("n")
		assert.Equal(t, c.mark(), value)
	})
}
