package nodeset

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/node"
)

// ErrConnecting is the error of a node whose dial has not ended yet.
var ErrConnecting = errors.New("still connecting")

// A connector lets concurrent callers share one attempt to connect, because each attempt needs a
// goroutine per node.
type connector struct {
	mu       sync.Mutex
	current  *connectAttempt // guarded by mu
	failedAt time.Time       // when the last attempt failed, or zero if it succeeded; guarded by mu
}

type connectAttempt struct {
	began   time.Time
	retry   bool          // this attempt directly follows a failed attempt
	replies []Reply       // each node's latest result; guarded by connector.mu
	done    chan struct{} // closed after won is set
	won     bool
}

// Connect connects all nodes and returns as soon as a quorum is connected, a quorum is out
// of reach, or ctx ends. Without a quorum, the remaining nodes get NodeTimeout to report,
// so that the replies and the nodes' health show the whole outage.
func (s *Set) Connect(ctx context.Context) (connected bool, replies []Reply) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies = s.noReplies()
	giveUp := sync.OnceFunc(func() { time.AfterFunc(s.NodeTimeout, cancel) })
	s.connectAll(ctx, func(i int, reply Reply) bool {
		replies[i] = reply
		var lost bool
		if connected, lost = s.tally(replies); lost {
			giveUp()
		}
		return connected || lost && !slices.ContainsFunc(replies, func(r Reply) bool { return r.Vote == 0 })
	})
	return connected, replies
}

func (s *Set) noReplies() []Reply {
	replies := make([]Reply, len(s.Members))
	for i, m := range s.Members {
		replies[i].Node = m.Name
	}
	return replies
}

// tally reports whether a quorum is connected, or out of reach because of the nodes whose
// latest try has failed.
func (s *Set) tally(replies []Reply) (won, lost bool) {
	connected := count(replies, func(r Reply) bool { return r.Vote == node.VoteYes })
	failed := count(replies, func(r Reply) bool { return r.Vote.Failed() })
	return connected >= s.Quorum, failed > s.Spare()
}

// connectAll connects all nodes, and passes the result of every try to isDone until isDone
// returns true or ctx ends. It retries a node that fails, because that node may be back long
// before a hung node times out.
func (s *Set) connectAll(ctx context.Context, isDone func(i int, reply Reply) bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type try struct {
		index int
		reply Reply
	}
	tries := make(chan try)
	for i, m := range s.Members {
		report := func(vote node.Vote, err error) {
			select {
			case tries <- try{i, Reply{Node: m.Name, Vote: vote, Err: err}}:
			case <-ctx.Done():
			}
		}
		go func() {
			if m.keepConnecting(ctx, func(err error) { report(node.VoteNotSent, err) }) {
				report(node.VoteYes, nil)
			}
		}()
	}
	for {
		select {
		case t := <-tries:
			if isDone(t.index, t.reply) {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// AwaitQuorum waits until a quorum of nodes is connected, so that dialing does not count
// against NodeTimeout. If that fails or takes longer than limit, it returns the time spent
// and no error, and the caller should ask the nodes anyway. It returns an error, possibly
// an *OutageError, if ctx or stop ends first.
func (s *Set) AwaitQuorum(ctx, stop context.Context, limit time.Duration) (wasted time.Duration, err error) {
	if s.isReady() {
		s.redialIfNeeded()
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
	return s.hasQuorum(func(m *Member) bool { return m.node.Ready() })
}

// IsIdle reports whether a quorum has connections, but AwaitQuorum would check them first.
func (s *Set) IsIdle() bool {
	return !s.isReady() && s.hasQuorum((*Member).hasConnection)
}

func (s *Set) hasQuorum(matches func(*Member) bool) bool {
	found := 0
	for _, m := range s.Members {
		if matches(m) {
			found++
		}
		if found >= s.Quorum {
			return true
		}
	}
	return false
}

// joinAttempt returns the current attempt, and whether this call began it.
func (s *Set) joinAttempt() (attempt *connectAttempt, began bool) {
	c := &s.connector
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil {
		return c.current, false
	}
	attempt = &connectAttempt{
		began: time.Now(), retry: time.Since(c.failedAt) < s.ConnectTimeout, replies: s.noReplies(), done: make(chan struct{}),
	}
	c.current = attempt
	go s.runAttempt(attempt)
	return attempt, true
}

func (s *Set) runAttempt(attempt *connectAttempt) {
	c := &s.connector
	ctx, cancel := context.WithTimeout(s.Activity.Closed, s.ConnectTimeout)
	defer cancel()
	s.connectAll(ctx, func(i int, reply Reply) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		attempt.replies[i] = reply
		won, lost := s.tally(attempt.replies)
		attempt.won = won
		return won || lost
	})
	c.mu.Lock()
	c.current, c.failedAt = nil, time.Time{}
	if !attempt.won {
		c.failedAt = time.Now()
	}
	c.mu.Unlock()
	close(attempt.done)
}
