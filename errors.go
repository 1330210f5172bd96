package redlock

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

// The classes of errors, for errors.Is. Every failure of this package wraps
// one of them, or the caller's own context error, or both.
var (
	// ErrHeld: one other token holds, or could hold, a quorum. The usual
	// answer of a job that several servers start: skip. QuorumError.Holder
	// names the owner.
	ErrHeld = errors.New("held by another owner")

	// ErrSplit: several callers tried at the same time and kept splitting the nodes
	// among them, so that none got a quorum, in all tries of TryAcquire. Nobody
	// holds the lock, and so few nodes failed that they are not the reason: try
	// again, or skip.
	ErrSplit = errors.New("contenders split the nodes")

	// ErrNoQuorum: too many nodes failed or answered too late. An outage: alert.
	// The lock was not acquired (and nobody is known to hold it), not extended, or
	// not confirmed released.
	ErrNoQuorum = errors.New("no quorum of nodes")

	// ErrLost: a lock that this handle held ended before its release.
	// Somebody else may run: stop.
	ErrLost = errors.New("lock lost")

	// ErrReleased: this handle was released already.
	ErrReleased = errors.New("lock already released")

	// ErrInvalid: an argument or an option cannot be used, or the Lock is nil
	// or zero. Nothing was sent.
	ErrInvalid = node.ErrInvalid

	// ErrClosed: the client is closed or shutting down.
	ErrClosed = node.ErrClosed

	// ErrOverloaded is a cause of ErrNoQuorum: the client, not the nodes, was too slow.
	// The process was paused, short of CPU or had too many concurrent calls, for longer
	// than the lock's validity or [MaxLocalDelay].
	ErrOverloaded = errors.New("client overloaded or paused")

	// ErrKeepAliveLimit is a cause of ErrLost: MaxHold or MaxCount of KeepAlive was
	// reached, so the lock was left to run out.
	ErrKeepAliveLimit = errors.New("keep-alive reached its limit")
)

// Errors of nodes that were not asked. Like those of package node they appear in
// [NodeResult], never as the error of a call.
var (
	// ErrSuspect: the node did not answer in time before, and the others suffice.
	ErrSuspect = errors.New("not asked: it did not answer in time before, and the others suffice")
	// ErrNotAsked: the attempt had sent it nothing that is to be undone.
	ErrNotAsked = errors.New("not asked: nothing was sent there")
)

// NodeResult is one node's part in a [QuorumError].
type NodeResult struct {
	Node    string        // the node's address, without a password
	Vote    node.Vote     // zero: it had not answered when the rest had decided
	Holder  string        // the owner in another client's value found there, fit to be shown; "" if there is none
	Err     error         // why, with node.VoteError, node.VoteUnknown and node.VoteNotSent
	Elapsed time.Duration // from the first send of the round to the answer
	Fence   int64         // the number that it gave to an attempt, with Options.Fencing and node.VoteYes

	found foreignValue
	left  time.Duration // that the key lives, with OpLook
}

func (r NodeResult) String() string {
	s := r.Node + ": " + r.Vote.String()
	if r.found.known {
		s += " (" + r.found.String() + ")"
	}
	if r.Fence > 0 {
		s += fmt.Sprintf(" with number %d", r.Fence)
	}
	if r.Err != nil {
		s += ": " + plain(r.Err.Error(), maxShownError)
	}
	if r.Elapsed > 0 {
		s += " after " + r.Elapsed.Round(time.Microsecond).String()
	}
	return s
}

// setFound notes the value that the node holds, and its owner.
func (r *NodeResult) setFound(f foreignValue) { r.found, r.Holder = f, f.owner() }

// add adds what the undo found out on the node: who holds it, or, where the SET
// went unanswered or was refused for an unknown value, why it fails.
func (r *NodeResult) add(undone NodeResult) {
	switch {
	case undone.found.known:
		r.setFound(undone.found)
	case undone.Vote == node.VoteAbsent:
		r.setFound(foreignValue{}) // nobody is there any more
	case undone.Vote.Failed() && (r.Vote == 0 || r.Vote == node.VoteForeign && !r.found.known):
		r.Vote, r.Err = undone.Vote, undone.Err
	}
}

// A QuorumError says what a quorum failed to agree on, node by node. It wraps its Class
// and, only if the caller's own context ended, that context's error and cause. Errors of
// nodes are in Nodes and are not wrapped: a node's timeout is never
// context.DeadlineExceeded. Tests of code that handles a QuorumError can make one: all
// that counts is exported, except causes.
type QuorumError struct {
	Op    string // "acquire", "extend", "release", "connect", "look", "raise"
	Name  string // the lock's name; empty with "connect"
	Need  int    // how many nodes had to agree
	Nodes []NodeResult

	// Late says that a quorum agreed, but so slowly that the lock's validity
	// was used up.
	Late bool

	// Numbers says that a quorum agreed to the lock, but gave it different numbers, so
	// that it has no fence: see [Options].Fencing. Contenders, or clients whose clocks
	// are far apart, come in between, or a node gives up what it had agreed to.
	Numbers bool

	// Connecting is how long the call waited for connections to a quorum of
	// nodes, in vain, before it asked those that it had. Zero: it did not
	// have to.
	Connecting time.Duration

	// WaitLimit is Options.WaitLimit if that ended the acquisition, else zero.
	WaitLimit time.Duration

	// Class is ErrHeld, ErrSplit, ErrNoQuorum or ErrLost; nil if the context ended
	// before anything was decided, or further attempts are to tell.
	Class error

	cause   []error
	delayed bool // the client spent the available time outside the rounds
}

// isOverloaded reports whether the client is to blame for a missing quorum.
func (e *QuorumError) isOverloaded() bool {
	local, failed := e.delayed, 0
	for _, n := range e.Nodes {
		if errors.Is(n.Err, ErrOverloaded) || errors.Is(n.Err, node.ErrBusy) {
			local = true
		} else if n.Vote.Failed() {
			failed++
		}
	}
	return local && errors.Is(e.Class, ErrNoQuorum) && (failed == 0 || len(e.Nodes)-failed >= e.Need)
}

// Holder returns the owner that most nodes named, such as "worker-1:4711", or "" if
// none did. What is no printable text is quoted.
func (e *QuorumError) Holder() string {
	count, best := map[string]int{}, ""
	for _, n := range e.Nodes {
		if n.Holder == "" {
			continue
		}
		count[n.Holder]++
		if count[n.Holder] > count[best] {
			best = n.Holder
		}
	}
	return best
}

// A holding is a foreign value and how many nodes hold it.
type holding struct {
	found foreignValue
	nodes int
}

// holder returns the foreign value that most nodes hold, leaving out those that
// ours reports as our own.
func (e *QuorumError) holder(ours func(value string) bool) (best holding) {
	count := make(map[foreignValue]int, 1)
	for _, n := range e.Nodes {
		if !n.found.known || ours != nil && ours(n.found.value) {
			continue
		}
		count[n.found]++
		if count[n.found] > best.nodes {
			best = holding{n.found, count[n.found]}
		}
	}
	return best
}

// Error returns one line: what failed and, of the nodes that failed, the first few and
// why. See Detail.
func (e *QuorumError) Error() string {
	const shown, length = 3, 120
	var b strings.Builder
	e.summarize(&b)
	failed := 0
	for _, n := range e.Nodes {
		if !n.Vote.Failed() || n.Err == nil || errors.Is(e.Class, ErrHeld) {
			continue
		}
		if failed++; failed <= shown {
			fmt.Fprintf(&b, "; %s: %s", n.Node, plain(n.Err.Error(), length))
		}
	}
	if failed > shown {
		fmt.Fprintf(&b, "; and %d more", failed-shown)
	}
	return b.String()
}

// Detail returns a line for the whole and one for each node. It is also what the verb
// %+v of package fmt shows.
func (e *QuorumError) Detail() string {
	var b strings.Builder
	e.summarize(&b)
	for _, n := range e.Nodes {
		b.WriteString("\n\t" + n.String())
	}
	return b.String()
}

// Format implements fmt.Formatter: %+v shows Detail, other verbs what Error returns.
func (e *QuorumError) Format(s fmt.State, verb rune) {
	switch {
	case verb == 'v' && s.Flag('+'):
		fmt.Fprint(s, e.Detail())
	case verb == 'q':
		fmt.Fprintf(s, "%q", e.Error())
	default:
		fmt.Fprint(s, e.Error())
	}
}

// summarize writes what failed, without the nodes.
func (e *QuorumError) summarize(b *strings.Builder) {
	fmt.Fprintf(b, "redlock: %s", e.Op)
	if e.Name != "" {
		fmt.Fprintf(b, " %s", quoteName(e.Name))
	}
	b.WriteString(": ")
	for _, err := range e.cause {
		fmt.Fprintf(b, "%v: ", err)
	}
	yes := 0
	for _, n := range e.Nodes {
		if n.Vote == node.VoteYes {
			yes++
		}
	}
	switch holder := e.holder(nil); {
	case e.Class == nil:
		b.WriteString("not decided")
	case errors.Is(e.Class, ErrHeld) && holder.nodes > 0:
		fmt.Fprintf(b, "held by %v", holder.found)
	case errors.Is(e.Class, ErrHeld) && e.Holder() != "":
		fmt.Fprintf(b, "held by %v", e.Holder())
	case e.isOverloaded():
		fmt.Fprintf(b, "%v: %v in time", ErrOverloaded, e.Class)
	case e.Late:
		fmt.Fprintf(b, "%v in time: the answers used up the validity", e.Class)
	case e.Numbers:
		fmt.Fprintf(b, "%v on a fence: the nodes gave different numbers", e.Class)
	default:
		b.WriteString(e.Class.Error())
	}
	if e.Connecting > 0 {
		fmt.Fprintf(b, ": waited %v in vain for connections to a quorum", e.Connecting.Round(time.Millisecond))
	}
	if e.WaitLimit > 0 {
		fmt.Fprintf(b, ": given up after the wait limit of %v", e.WaitLimit)
	}
	if len(e.Nodes) > 0 {
		fmt.Fprintf(b, " (%d of %d nodes said yes, need %d)", yes, len(e.Nodes), e.Need)
	}
}

// Unwrap returns the class, ErrOverloaded if it applies, and the errors of the caller's context.
func (e *QuorumError) Unwrap() []error {
	if e.Class == nil {
		return e.cause
	}
	if e.isOverloaded() {
		return append([]error{e.Class, ErrOverloaded}, e.cause...)
	}
	return append([]error{e.Class}, e.cause...)
}

// withContext returns a copy of e, whose class stays, for a caller whose
// context ended.
func (e *QuorumError) withContext(ctx context.Context) *QuorumError {
	c := *e
	c.cause = contextErrors(ctx)
	return &c
}

// withLimit returns a copy of e for a caller whose wait limit is over.
func (e *QuorumError) withLimit(d time.Duration) *QuorumError {
	c := *e
	c.WaitLimit = d
	if c.Class == nil {
		c.Class = ErrNoQuorum
	}
	return &c
}

// contextErrors returns the error of an ended context and, if it differs, its cause. The
// cause may be the error of another lock, as in an errgroup: it must not look like what
// came of this one.
func contextErrors(ctx context.Context) []error {
	err, cause := ctx.Err(), context.Cause(ctx)
	if cause == nil || errors.Is(err, cause) {
		return []error{err}
	}
	return []error{err, &outsideError{error: cause, shown: endings}}
}

// endError describes the end of a lock: ErrLost or ErrReleased with its reason.
type endError struct {
	name  string
	class error
	why   []error
}

func (e *endError) Error() string {
	s := "redlock: " + quoteName(e.name) + ": " + e.class.Error()
	for _, err := range e.why {
		s += ": " + err.Error()
	}
	return s
}

func (e *endError) Unwrap() []error { return append([]error{e.class}, e.why...) }

// quoteName quotes a lock's name for people, shortened: names may be long and
// hold any bytes.
func quoteName(name string) string {
	if short := shorten(name); short != name {
		return fmt.Sprintf("%q (%d bytes)", short, len(name))
	}
	return fmt.Sprintf("%q", name)
}

// shorten returns the beginning of a long name.
func shorten(name string) string {
	if len(name) <= maxShownValue {
		return name
	}
	return prefix(name, maxShownValue) + "..."
}

// voteOf tells what a node's vote counts as in a round in which only node.VoteYes is
// wanted.
func voteOf(v node.Vote) quorum.Vote {
	switch v {
	case node.VoteYes:
		return quorum.Yes
	case node.VoteAbsent, node.VoteForeign:
		return quorum.No
	default:
		return quorum.Fault
	}
}
