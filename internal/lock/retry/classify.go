package retry

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// A Class says why an acquisition failed.
type Class uint8

// The classes correspond to the errors of package redlock.
const (
	Undecided Class = iota // another attempt is needed to find the reason
	Held
	Split
	NoQuorum
)

// A Failure describes a failed attempt; see redlock.QuorumError. It is immutable once it
// has been shared.
type Failure struct {
	Class         Class
	Name          string // the lock's name; in a set, it may come from another loop
	Replies       nodeset.Partial
	Holder        token.Found // the token that has, or could have, a quorum
	Unconfirmed   bool        // the holder has a quorum only if nodes that did not answer have its value
	Late          bool
	FenceConflict bool
	CutShort      bool          // StopRetrying has ended a series that would have continued
	Guarded       bool          // the quorum was bare, and the loss guard needed another vote
	Overloaded    bool          // the client spent the available time outside the rounds
	ConnectWait   time.Duration // spent waiting for connections without success

	permanent       bool      // configuration errors rule out a quorum
	skippedSuspects bool      // suspects whose votes mattered were not asked
	contended       bool      // with skippedSuspects: another key decided the attempt first
	holderUnknown   bool      // a holder could be hiding on the nodes that did not answer
	yielded         bool      // with Guarded: the attempt was rolled back instead of being delayed
	lapsed          bool      // the attempt had won, but could not renew its keys in the grace
	watched         bool      // the client was first in the queue, so the holder's release would wake it
	votesAt         time.Time // when the next restarted node votes again, or zero
}

// showsContention reports whether the keys of other callers explain an Undecided failure.
func (f *Failure) showsContention() bool {
	otherCause := f.holderUnknown || f.skippedSuspects || f.FenceConflict
	return f.Holder.Known || !otherCause
}

// A classifier explains failed attempts.
type classifier struct {
	quorum     int
	errSuspect error
	isOrphan   func(token.Value) bool
}

// classify explains one attempt. The class is Undecided if contenders split the nodes, or
// if a token could have a quorum together with the nodes that did not answer.
func (c classifier) classify(report lockkey.Report) *Failure {
	f := &Failure{Replies: report.Set, Late: report.Late, FenceConflict: report.FenceConflict}
	if report.Late { // a quorum set the key, so slowness was the obstacle and not another client
		f.Class = NoQuorum
		return f
	}
	tally := c.tallyReplies(f.Replies, report.Rollback)
	f.votesAt = tally.votesAt
	// A holder could be hidden on the unknown nodes. It could also exist although a quorum accepted
	// our key, if a guard could not confirm those votes: a voter may have lost the holder's key.
	f.holderUnknown = tally.unknown >= c.quorum || report.Unconfirmed

	spare := len(f.Replies) - c.quorum // how many nodes a quorum can do without
	copies := tally.holders.Count      // how many nodes have the most common value
	switch {
	case tally.misconfigured > spare:
		// This case comes first because waiting cannot help, even if the lock is also held.
		f.Class = NoQuorum
		f.permanent = true
	case copies >= c.quorum:
		f.Class = Held
		f.Holder = tally.holders.Top
	case copies > 0 && copies+tally.unknown >= c.quorum:
		// The unknown nodes may have the rest of a holder's quorum, so their failures are not yet
		// an outage. The value may also be a contender's, so the class stays Undecided, and the
		// planner retries to see whether the value persists. A minimum-hold marker is never
		// unconfirmed, because one copy proves that the job has run.
		f.Holder = cmp.Or(tally.marker, tally.holders.Top)
		f.Unconfirmed = !tally.marker.Known
	case tally.failed > spare:
		// Too few nodes could vote. Skipped suspects are the cause if a quorum would have been
		// possible with them.
		f.Class = NoQuorum
		f.skippedSuspects = tally.failed-tally.skipped <= spare
		f.contended = f.skippedSuspects && slices.ContainsFunc(f.Replies, hasOtherKey)
	case report.Bare:
		// The client has given a bare quorum back because a node has failed; see Loop.IsYielding.
		f.Class = NoQuorum
		f.Guarded = true
		f.yielded = true
	case report.Lapsed:
		// The attempt was in its grace, so the previous holder may still be stopping.
		f.Class = Held
		f.lapsed = true
	default:
		// No holder is in sight and there is no outage, as after a split vote. A retry may win.
	}
	return f
}

func hasOtherKey(r nodeset.Reply) bool { return r.Vote == node.VoteForeign }

// A replyTally summarizes the replies to one attempt. A node can be both unknown and failed.
type replyTally struct {
	holders token.Tally // the values that were in the way, except for this client's orphans
	marker  token.Found // a value among holders that is a minimum-hold marker, if any
	unknown int         // nodes that may have, or have lost, a holder's key without showing it

	failed        int       // nodes that could not vote
	misconfigured int       // nodes with a configuration error
	skipped       int       // suspects that were not asked
	votesAt       time.Time // when the next restarted node votes again, or zero
}

// tallyReplies merges rollbacks, which may be nil, into replies, and summarizes the result.
func (c classifier) tallyReplies(replies, rollbacks nodeset.Partial) replyTally {
	var tally replyTally
	for i := range replies {
		r := &replies[i]
		var rollback nodeset.Reply
		if rollbacks != nil {
			rollback = rollbacks[i]
		}
		known := merge(r, rollback)
		if !known || r.Restart != nil { // a restarted node may have lost a holder's key
			tally.unknown++
		}
		c.countFailure(&tally, r)

		// An orphan is a key that this client has given up, so nobody holds the lock with it.
		if r.Found.Known && !c.isOrphan(r.Found.Value) {
			tally.holders.Add(r.Found)
			if r.Found.Value.IsMarker() {
				tally.marker = r.Found
			}
		}
	}
	return tally
}

// countFailure records in tally whether the node of r could not vote, and why.
func (c classifier) countFailure(tally *replyTally, r *nodeset.Reply) {
	restarted := r.Restart != nil // the restart guard bars the node, whatever it replied
	if r.Vote.Failed() || restarted {
		tally.failed++
	}
	// The backoff ends early when the first restarted node votes again.
	if restarted && (tally.votesAt.IsZero() || r.Restart.VotesAt.Before(tally.votesAt)) {
		tally.votesAt = r.Restart.VotesAt
	}
	switch {
	case errors.Is(r.Err, node.ErrConfig):
		tally.misconfigured++
	case errors.Is(r.Err, c.errSuspect):
		tally.skipped++
	}
}

// merge adds what a node's rollback revealed to its reply to the SET: whose key is there,
// or why the node fails. It reports whether the node's content is known.
func merge(set *nodeset.Reply, rollback nodeset.Reply) (known bool) {
	if set.Vote == 0 && rollback.Restart != nil {
		set.Vote, set.Restart = node.VoteError, rollback.Restart
	}
	if set.Err == nil && set.Restart != nil {
		set.Err = set.Restart
	}
	switch {
	case rollback.Found.Known || rollback.Vote == node.VoteAbsent:
		set.Found = rollback.Found
	case rollback.Vote.Failed() && (set.Vote == 0 || set.Vote == node.VoteForeign && !set.Found.Known):
		set.Vote, set.Err = rollback.Vote, rollback.Err
	}
	return rollback.Vote != 0 && !rollback.Vote.Failed() || set.Vote == node.VoteYes || set.Found.Known
}
