package nodeset

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A RestartError says that a node started too recently to vote.
type RestartError struct {
	VotesAt time.Time

	// NegativeUptime is nonzero if the node's clock was set back. VotesAt then applies only to
	// the current connection, because every new connection counts the uptime from zero.
	NegativeUptime time.Duration

	class error // Errors.Restarted
	wait  time.Duration
}

func (e *RestartError) Error() string {
	const step = 100 * time.Millisecond
	wait := (e.wait + step - 1).Truncate(step)
	if e.NegativeUptime < 0 {
		return fmt.Sprintf("%v, or its clock was set back: negative uptime of %v; only this connection votes in %v", e.class, e.NegativeUptime, wait)
	}
	return fmt.Sprintf("%v: votes again in %v", e.class, wait)
}

func (e *RestartError) Unwrap() error { return e.class }

// NegativeUptime returns the negative uptime that a RestartError in err reports, or 0.
func NegativeUptime(err error) time.Duration {
	if restart := new(RestartError); errors.As(err, &restart) {
		return restart.NegativeUptime
	}
	return 0
}

// isYoung reports whether a comes from a node that has not been up for the restart window.
func (s *shared) isYoung(a node.Answer) bool {
	return a.RunID != "" && max(a.Uptime, 0) < s.RestartWindow
}

// Restart returns an error if a comes from a node that has not been up for the restart window,
// and nil otherwise. sent is the time to which a.Uptime applies.
func (s *shared) Restart(a node.Answer, sent time.Time) *RestartError {
	if !s.isYoung(a) {
		return nil
	}
	wait := s.RestartWindow - max(a.Uptime, 0)
	return &RestartError{VotesAt: sent.Add(wait), NegativeUptime: min(a.NegativeUptime, a.Uptime, 0), class: s.Errors.Restarted, wait: wait}
}

var errNoUptime = node.ConfigError(errors.New("the node reported no run ID and uptime, which Options.RestartGuard needs"))

// An identity is the server process behind a member. It is immutable.
type identity struct {
	runID string
	first *Member // another member that already votes for this process, or nil
	err   error   // reports the duplicate; nil if first is nil
}

// identities finds members that reach the same server process.
type identities struct {
	mu      sync.Mutex // held while a member's identity changes
	members []*Member
}

// Identify records the run ID in a, the answer to op, and returns the answer to count. With the
// restart guard, a reply becomes a configuration error if it has no run ID, or if another member
// already votes for the same server. Replies to deletes are not changed.
func (m *Member) Identify(op node.Op, a node.Answer) node.Answer {
	if op == node.OpQueue { // a queue answer is not a vote, and its uptime is from before the wait
		a.RunID = ""
		return a
	}
	if m.set.RestartWindow == 0 || !a.Vote.Replied() || a.Vote == node.VoteError {
		return a
	}
	err := errNoUptime
	if a.RunID != "" {
		err = m.identify(a.RunID).err
	}
	if err == nil || op.Deletes() {
		return a
	}
	return node.Answer{Vote: node.VoteError, Err: err}
}

func (m *Member) identify(runID string) *identity {
	if id := m.identity.Load(); id != nil && id.runID == runID && (id.first == nil || id.first.votesFor(runID)) {
		return id
	}
	all := &m.set.identities
	all.mu.Lock()
	defer all.mu.Unlock()
	id := &identity{runID: runID}
	for _, other := range all.members {
		if other != m && other.votesFor(runID) {
			id.first = other
			id.err = node.ConfigError(fmt.Errorf("same server as %s, so it does not vote", other.Name))
		}
	}
	m.identity.Store(id)
	return id
}

func (m *Member) votesFor(runID string) bool {
	id := m.identity.Load()
	return id != nil && id.runID == runID && id.first == nil
}
