package redlocktest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	timeout = 50 * time.Millisecond // timeout of every request in these tests
	ttl     = 10 * time.Second
)

// A sentRequest is a request, the time at which it was sent, and a channel for its answers.
type sentRequest struct {
	*node.Request
	start   time.Time
	answers chan timedAnswer
}

// A timedAnswer is an answer, and how long it took.
type timedAnswer struct {
	node.Answer
	after time.Duration
}

func ask(n node.Node, op node.Op, key, value string) *sentRequest {
	c := &node.Command{Op: op, Key: key, Value: value}
	if op != node.OpRelease {
		c.TTL = ttl
	}
	return askFor(n, c)
}

func askFor(n node.Node, c *node.Command) *sentRequest {
	a := &sentRequest{start: time.Now(), answers: make(chan timedAnswer, 2)}
	a.Request = node.NewRequest(c, timeout, func(answer node.Answer) {
		a.answers <- timedAnswer{answer, time.Since(a.start)}
	})
	n.Send(a.Request)
	return a
}

func (a *sentRequest) vote(t *testing.T, want node.Vote, after time.Duration) timedAnswer {
	t.Helper()
	got := <-a.answers
	assert.Equal(t, want, got.Vote, "%v: %v", a.Op, got.Err)
	assert.Equal(t, after, got.after, "%v: time of the answer", a.Op)
	return got
}

func (a *sentRequest) timesOut(t *testing.T) {
	t.Helper()
	assert.ErrorIs(t, a.vote(t, node.VoteUnknown, timeout).Err, node.ErrTimeout)
}

func get(t *testing.T, n *redlocktest.Node, key string) string {
	t.Helper()
	value, _, _ := n.Get(key)
	return value
}

// bubble runs a test of a node in a synctest bubble, which also fails if the
// node leaves a goroutine behind.
func bubble(t *testing.T, test func(t *testing.T, n *redlocktest.Node)) {
	synctest.Test(t, func(t *testing.T) {
		n := redlocktest.NewNode("node-1", nil)
		defer n.Close()
		test(t, n)
	})
}
