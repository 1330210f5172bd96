package nodeset

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
)

// Clients of different versions must choose the same queue node, so these rankings must not change.
func TestTheQueueNodeRankingIsFixed(t *testing.T) {
	for key, ranking := range map[string][]int{
		"":               {4, 1, 0, 3, 2},
		"job":            {0, 4, 1, 2, 3},
		"lock:orders/42": {4, 1, 2, 3, 0},
		"nightly-report": {1, 3, 2, 0, 4},
		"\xff\x00é":      {4, 1, 0, 2, 3},
	} {
		s, _ := newSet(t, "a:6379", "b:6379", "c:6379", "d:6379", "e:6379")
		for _, want := range ranking {
			got, ok := s.QueueNode(key)
			assert.True(t, ok)
			assert.Equal(t, want, got, "key %q", key)
			s.Members[want].AvoidQueueing(key, node.ErrUnsupported)
		}
		_, ok := s.QueueNode(key)
		assert.False(t, ok)
	}
}

func TestAFailedQueueNodeIsAvoidedForAWhile(t *testing.T) {
	for err, d := range map[error]time.Duration{
		node.ErrUnsupported:    time.Minute,
		node.ErrConfig:         time.Minute,
		errors.New("READONLY"): time.Second,
		nil:                    time.Second,
	} {
		s, c := newSet(t, "a")
		s.Members[0].AvoidQueueing("job", err)
		c.now = d - 1
		assert.False(t, s.Members[0].CanQueue("job"), err)
		c.now = d
		assert.True(t, s.Members[0].CanQueue("job"), err)
	}
}
