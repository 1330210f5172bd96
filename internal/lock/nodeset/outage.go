package nodeset

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// slowConnect is how long connecting may take before it counts as an outage for a caller
// whose context ends meanwhile.
const slowConnect = time.Second

// Outage returns the errors of the nodes, in the form of replies, if the client knows that no quorum
// can serve op for key. Otherwise it returns nil. It sends nothing.
func (s *Set) Outage(op node.Op, key string) Partial {
	if s.hasQuorum(func(m *Member) bool { return !m.failure(op, key).Vote.Failed() }) {
		return s.stalledConnections()
	}

	replies := make(Partial, len(s.Members))
	for i, m := range s.Members {
		replies[i] = m.failure(op, key)
	}
	return replies
}

// failure returns the failed vote that the node's health predicts for op on key, or a reply without
// a vote.
func (m *Member) failure(op node.Op, key string) Reply {
	reply := Reply{Node: m.Name}
	if m.IsUp() {
		return reply
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.healthOfLocked(key)
	switch youngFor := time.Until(h.votesAt); {
	case h.down:
		reply.Vote, reply.Err = node.VoteNotSent, h.err
	case h.reach == silent:
		reply.Vote, reply.Err = node.VoteUnknown, h.err
	case h.isRejecting():
		reply.Vote, reply.Err = node.VoteError, h.err
	case youngFor > 0 && op == node.OpAcquire:
		reply.Restart = &RestartError{VotesAt: h.votesAt, class: m.set.Errors.Restarted, wait: youngFor}
		reply.Vote, reply.Err = node.VoteError, reply.Restart
	}
	return reply
}

// StillFails reports whether a node that has failed an attempt to acquire key has yet to recover.
func (m *Member) StillFails(key string) bool {
	if m.failure(node.OpAcquire, key).Vote.Failed() {
		return true
	}

	// A server that is full or read-only accepts some commands, so a successful reply does not
	// show that it has recovered.
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.healthOfLocked(key)
	return h.hasTransientRejection() || h.rejections[node.OpAcquire].permanent
}

// healthOfLocked returns the health of the server that stores key.
func (m *Member) healthOfLocked(key string) *health {
	if m.shards == nil {
		return &m.health
	}
	return m.shards.healthOf(&m.health, key)
}

// An OutageError reports that a context ended while its call was waiting for a quorum of connections.
// Unlike [Set.Outage], it describes the connection attempt that the call has waited for, which the
// nodes' health may not show yet.
type OutageError struct {
	error   // the context's cause
	Waited  time.Duration
	Replies []Reply
}

// interrupted returns the error for a caller whose context ended during attempt. A context
// that is merely shorter than a healthy handshake is not an outage.
func (s *Set) interrupted(ctx context.Context, attempt *connectAttempt, waited time.Duration) error {
	if _, quorumLeft := s.Suspects(); quorumLeft && !s.isStalled(attempt) {
		return context.Cause(ctx)
	}
	return &OutageError{context.Cause(ctx), waited, s.progress(attempt)}
}

// stalledConnections returns the progress of the current attempt if it is stalled, and otherwise nil.
// The nodes' health shows a hung dial only when that dial has timed out.
func (s *Set) stalledConnections() Partial {
	s.connector.mu.Lock()
	attempt := s.connector.current
	s.connector.mu.Unlock()

	if attempt == nil || !s.isStalled(attempt) {
		return nil
	}
	return s.progress(attempt)
}

// isStalled reports whether attempt is evidence of an outage, although it has not ended.
func (s *Set) isStalled(attempt *connectAttempt) bool {
	return attempt.retry || time.Since(attempt.began) >= max(slowConnect, s.NodeTimeout)
}

// progress returns each node's result in attempt so far.
func (s *Set) progress(attempt *connectAttempt) Partial {
	s.connector.mu.Lock()
	replies := slices.Clone(attempt.replies)
	s.connector.mu.Unlock()
	for i := range replies {
		if r := &replies[i]; r.Vote == 0 {
			r.Vote, r.Err = node.VoteNotSent, s.Members[i].connectingError()
		}
	}
	return replies
}
