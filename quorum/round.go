package quorum

import (
	"slices"
	"sync"
)

// A Ballot is one voter's vote and answer. The zero Ballot means that the voter has not
// answered.
type Ballot[A any] struct {
	Vote   Vote // zero if no answer was counted
	Answer A    // the answer that accompanied the vote
}

// A Round collects one answer from each voter until a decision is reached. It is safe for
// concurrent use, and answers may arrive in any order. Each answer is either counted or reported
// to the caller as late. Create a Round with [NewRound].
type Round[A any] struct {
	mu      sync.Mutex
	tally   Tally       // guarded by mu
	ballots []Ballot[A] // guarded by mu until the decision, read-only afterwards
	decided chan struct{}
}

// NewRound returns an open round for voters 0 to voters-1 that is won by need Yes votes. It
// panics under the same conditions as [NewTally].
func NewRound[A any](voters, need int) *Round[A] {
	return &Round[A]{
		tally:   NewTally(voters, need),
		ballots: make([]Ballot[A], voters),
		decided: make(chan struct{}),
	}
}

// Answer records vote v and answer a for voter i, and reports whether they were counted. If the
// round is already decided or closed, or i has already voted, Answer changes nothing and returns
// false, and the caller must handle the late answer. It panics as [Tally.Add] does.
func (r *Round[A]) Answer(i int, v Vote, a A) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tally.Voted(i) || r.tally.Decision() != Open {
		return false
	}
	d := r.tally.Add(i, v)
	r.ballots[i] = Ballot[A]{Vote: v, Answer: a}
	r.announceLocked(d)
	return true
}

// Doubt stops waiting for voter i, which may make the round Lost. See [Tally.Doubt].
func (r *Round[A]) Doubt(i int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tally.Decision() == Open {
		r.announceLocked(r.tally.Doubt(i))
	}
}

// Close ends an open round as Lost, and marks the voters that have not voted as [Late]. It has
// no effect on a decided round.
func (r *Round[A]) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tally.Decision() != Open {
		return
	}
	for i := range r.ballots {
		if !r.tally.Voted(i) {
			r.ballots[i].Vote = Late
		}
	}
	r.announceLocked(r.tally.Close())
}

// announceLocked closes r.decided if d is final. Callers check that the round was open, so the
// channel is closed only once.
func (r *Round[A]) announceLocked(d Decision) {
	if d != Open {
		close(r.decided)
	}
}

// Decided returns a channel that is closed when the round is decided.
func (r *Round[A]) Decided() <-chan struct{} { return r.decided }

// Result returns the current decision, the number of Yes votes, and the ballots indexed by
// voter. A zero ballot means that the voter has not answered. While the round is open, the
// ballots are a copy. After the decision they are final and shared by all callers, who must not
// modify them.
func (r *Round[A]) Result() (Decision, int, []Ballot[A]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, ballots := r.tally.Decision(), r.ballots
	if d == Open {
		ballots = slices.Clone(ballots)
	}
	return d, r.tally.Yes(), ballots
}
