package retry

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

func poll(holder rune, position int) nodeset.Reply {
	return nodeset.Reply{Vote: node.VoteQueued, Found: found(token.Value(holder)), Position: position}
}

func TestChecksOfOneHolderBackOffUntilTheHolderChanges(t *testing.T) {
	for holders, want := range map[string][]int{"AAAAAAAAA": {2, 4, 8}, "AAABB": {2, 5}} {
		var w queueWatch
		var checked []int
		for i, holder := range holders {
			if w.observe(poll(holder, 1)); w.shouldCheck(true) {
				checked = append(checked, i+1)
			}
		}
		assert.Equal(t, want, checked, holders)
	}
}

func TestWithoutLongPollsOnlyTheFirstWaiterChecksAfterEveryPoll(t *testing.T) {
	const unknown = 0
	for position, want := range map[int][]int{unknown: {2, 3, 4, 5, 6}, 1: {2, 3, 4, 5, 6}, 2: {2, 4}} {
		var w queueWatch
		var checked []int
		for polls := 1; polls <= 6; polls++ {
			if w.observe(poll('A', position)); w.shouldCheck(false) {
				checked = append(checked, polls)
			}
		}
		assert.Equal(t, want, checked, "position %d", position)
	}
}
