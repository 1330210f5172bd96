package retry

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/token"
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
	Replies       nodeset.Partial
	Holder        token.Found // the token that has, or could have, a quorum
	Unconfirmed   bool        // the holder has a quorum only if nodes that did not answer have its value
	Late          bool
	FenceConflict bool
	CutShort      bool          // StopRetrying has ended a series that would have continued
	Guarded       bool          // the loss guard was delaying a bare quorum
	Overloaded    bool          // the client spent the available time outside the rounds
	ConnectWait   time.Duration // spent waiting for connections without success

	permanent       bool      // configuration errors rule out a quorum
	timedOut        bool      // timeouts left no quorum
	skippedSuspects bool      // suspects whose votes mattered were not asked
	contended       bool      // with skippedSuspects: another key decided the attempt first
	holderUnknown   bool      // a holder could be hiding on the nodes that did not answer
	votesAt         time.Time // when the next restarted node votes again, or zero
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
	if report.Late {
		f.Class = NoQuorum
		return f
	}
	var holders token.Tally
	var marker token.Found
	var failed, timeouts, skipped, misconfigured, unknown int
	for i := range f.Replies {
		r, rollback := &f.Replies[i], nodeset.Reply{}
		if report.Rollback != nil {
			rollback = report.Rollback[i]
		}
		if known := merge(r, rollback); !known || r.Restart != nil { // a restarted node may have lost a holder's key
			unknown++
		}
		if r.Vote.Failed() || r.Restart != nil {
			failed++
		}
		if r.Restart != nil && (f.votesAt.IsZero() || r.Restart.VotesAt.Before(f.votesAt)) {
			f.votesAt = r.Restart.VotesAt
		}
		switch {
		case errors.Is(r.Err, node.ErrConfig):
			misconfigured++
		case errors.Is(r.Err, node.ErrTimeout):
			timeouts++
		case errors.Is(r.Err, c.errSuspect):
			skipped++
		}
		if r.Found.Known && !c.isOrphan(r.Found.Value) {
			holders.Add(r.Found)
			if r.Found.Value.IsMarker() {
				marker = r.Found
			}
		}
	}

	spare := len(f.Replies) - c.quorum
	f.holderUnknown = unknown >= c.quorum || report.Unconfirmed
	switch {
	case misconfigured > spare: // even if the lock is held: waiting cannot help
		f.Class, f.permanent = NoQuorum, true
	case holders.Count >= c.quorum:
		f.Class, f.Holder = Held, holders.Top
	case holders.Count > 0 && holders.Count+unknown >= c.quorum:
		// One copy of a marker proves that the job has run.
		f.Holder, f.Unconfirmed = cmp.Or(marker, holders.Top), !marker.Known
	case failed > spare:
		f.Class = NoQuorum
		f.timedOut = failed-timeouts-skipped <= spare
		f.skippedSuspects = failed-skipped <= spare
		f.contended = f.skippedSuspects && slices.ContainsFunc(f.Replies, func(r nodeset.Reply) bool { return r.Vote == node.VoteForeign })
	}
	return f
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
