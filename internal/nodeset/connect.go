package nodeset

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// slowConnect is how long connecting may take before it counts as an outage for a caller
// whose context ends meanwhile.
const slowConnect = time.Second

var errConnecting = errors.New("still connecting")

// An OutageError reports that a context ended while no quorum was reachable.
type OutageError struct {
	error   // the context's cause
	Waited  time.Duration
	Replies []Reply
}

// A connector lets concurrent callers share one attempt to connect.
type connector struct {
	mu       sync.Mutex
	current  *connectAttempt // guarded by mu
	failedAt time.Time       // of the last attempt, or zero if it succeeded; guarded by mu
}

type connectAttempt struct {
	began   time.Time
	retry   bool          // it directly follows an attempt that failed
	replies []Reply       // so far; guarded by connector.mu
	done    chan struct{} // closed after won is set
	won     bool
}

// Connect connects all nodes and returns as soon as a quorum is connected, a quorum is out
// of reach, or ctx ends.
func (s *Set) Connect(ctx context.Context) (connected bool, replies []Reply) {
	decision, ballots := quorum.Call(ctx, len(s.Members), s.Quorum, s.connectMember, nil)
	for i, b := range ballots {
		b.Answer.Node = s.Members[i].Name // also for a node that has not answered
		replies = append(replies, b.Answer)
	}
	return decision == quorum.Won, replies
}

func (s *Set) connectMember(ctx context.Context, i int) (Reply, quorum.Vote) {
	m := s.Members[i]
	if err := m.node.Connect(ctx); err != nil {
		return Reply{Node: m.Name, Vote: node.VoteNotSent, Err: err}, quorum.Fault
	}
	return Reply{Node: m.Name, Vote: node.VoteYes}, quorum.Yes
}

// AwaitQuorum waits until a quorum of nodes is connected, so that dialing does not count
// against NodeTimeout. If that fails or takes longer than limit, it returns the time spent
// and no error, and the caller should ask the nodes anyway. It returns an error, possibly
// an *OutageError, if ctx or stop ends first.
func (s *Set) AwaitQuorum(ctx, stop context.Context, limit time.Duration) (wasted time.Duration, err error) {
	if s.isReady() {
		return 0, nil
	}
	began := time.Now()
	timer := time.NewTimer(limit)
	defer timer.Stop()
	// An attempt that another caller began may fail for a reason that no longer applies.
	for own := false; !own; {
		var attempt *connectAttempt
		attempt, own = s.joinAttempt()
		select {
		case <-attempt.done:
			if attempt.won || s.isReady() {
				return 0, nil
			}
		case <-timer.C:
			return time.Since(began), nil
		case <-ctx.Done():
			return 0, s.interrupted(ctx, attempt, time.Since(began))
		case <-stop.Done():
			return 0, context.Cause(stop)
		}
	}
	return time.Since(began), nil
}

func (s *Set) isReady() bool {
	ready := 0
	for _, m := range s.Members {
		if m.node.Ready() {
			ready++
		}
		if ready >= s.Quorum {
			return true
		}
	}
	return false
}

// interrupted returns the error for a caller whose context ended during attempt. A context
// that is merely shorter than a healthy handshake is not an outage.
func (s *Set) interrupted(ctx context.Context, attempt *connectAttempt, waited time.Duration) error {
	if _, quorumLeft := s.Suspects(); quorumLeft && !attempt.retry && time.Since(attempt.began) < max(slowConnect, s.NodeTimeout) {
		return context.Cause(ctx)
	}
	s.connector.mu.Lock()
	defer s.connector.mu.Unlock()
	return &OutageError{context.Cause(ctx), waited, slices.Clone(attempt.replies)}
}

// joinAttempt returns the current attempt, and whether this call began it.
func (s *Set) joinAttempt() (attempt *connectAttempt, began bool) {
	c := &s.connector
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil {
		return c.current, false
	}
	attempt = &connectAttempt{began: time.Now(), retry: time.Since(c.failedAt) < s.ConnectTimeout, done: make(chan struct{})}
	for _, m := range s.Members {
		attempt.replies = append(attempt.replies, Reply{Node: m.Name, Vote: node.VoteNotSent, Err: errConnecting})
	}
	c.current = attempt
	go s.runAttempt(attempt)
	return attempt, true
}

func (s *Set) runAttempt(attempt *connectAttempt) {
	c := &s.connector
	ctx, cancel := context.WithTimeout(s.Activity.Closed, s.ConnectTimeout)
	defer cancel()
	decision, _ := quorum.Call(ctx, len(s.Members), s.Quorum, func(ctx context.Context, i int) (Reply, quorum.Vote) {
		reply, vote := s.connectMember(ctx, i)
		if ctx.Err() == nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			attempt.replies[i] = reply
		}
		return reply, vote
	}, nil)
	attempt.won = decision == quorum.Won
	c.mu.Lock()
	c.current, c.failedAt = nil, time.Time{}
	if !attempt.won {
		c.failedAt = time.Now()
	}
	c.mu.Unlock()
	close(attempt.done)
}
