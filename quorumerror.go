package redlock

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/retry"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// NodeResult is one node's part in a [QuorumError].
type NodeResult struct {
	Node    string        // the node's address, without a password
	Vote    node.Vote     // zero: it had not answered when the rest had decided
	Holder  string        // the owner in another client's value found there, fit to be shown; "" if there is none
	Err     error         // why, with node.VoteError, node.VoteUnknown and node.VoteNotSent
	Elapsed time.Duration // from the first send of the round to the answer
	Fence   int64         // the number that it gave to an attempt, with Options.Fencing and node.VoteYes

	found token.Found
}

func (r NodeResult) String() string {
	s := r.Node + ": " + r.Vote.String()
	if r.found.Known {
		s += " (" + r.found.String() + ")"
	}
	if r.Fence > 0 {
		s += fmt.Sprintf(" with number %d", r.Fence)
	}
	if r.Err != nil {
		s += ": " + quote.IfNeeded(r.Err.Error(), quote.MaxError)
	}
	if r.Elapsed > 0 {
		s += " after " + r.Elapsed.Round(time.Microsecond).String()
	}
	return s
}

func nodeResults(replies []nodeset.Reply) []NodeResult {
	if replies == nil {
		return nil
	}
	results := make([]NodeResult, len(replies))
	for i, r := range replies {
		results[i] = NodeResult{Node: r.Node, Vote: r.Vote, Holder: r.Found.Label(), Err: r.Err, Elapsed: r.Elapsed, Fence: r.Fence, found: r.Found}
	}
	return results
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
			fmt.Fprintf(&b, "; %s: %s", n.Node, quote.IfNeeded(n.Err.Error(), length))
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
		fmt.Fprintf(b, " %s", quote.Name(e.Name))
	}
	b.WriteString(": ")
	for _, err := range e.cause {
		fmt.Fprintf(b, "%v: ", err)
	}
	var holders token.Tally
	yes := 0
	for _, n := range e.Nodes {
		holders.Add(n.found)
		if n.Vote == node.VoteYes {
			yes++
		}
	}
	switch {
	case e.Class == nil:
		b.WriteString("not decided")
	case errors.Is(e.Class, ErrHeld) && holders.Count > 0:
		fmt.Fprintf(b, "held by %v", holders.Top)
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

// withContext adds the error and cause of an ended context to e, and returns e.
func (e *QuorumError) withContext(ctx context.Context) *QuorumError {
	e.cause = contextErrors(ctx)
	return e
}

// withLimit records that the wait limit d has passed, and returns e.
func (e *QuorumError) withLimit(d time.Duration) *QuorumError {
	e.WaitLimit = d
	if e.Class == nil {
		e.Class = ErrNoQuorum
	}
	return e
}

func (c *Client) newError(op node.Op, name string) *QuorumError {
	return &QuorumError{Op: op.String(), Name: name, Need: c.nodes.Quorum}
}

func (c *Client) noQuorumError(op node.Op, name string, replies []nodeset.Reply, connectWait time.Duration) *QuorumError {
	e := c.newError(op, name)
	e.Class, e.Nodes, e.Connecting = ErrNoQuorum, nodeResults(replies), connectWait
	return e
}

// interruptedError returns the error of an operation that cause has interrupted: either ctx
// ended, or the client is shutting down.
func (c *Client) interruptedError(ctx context.Context, op node.Op, name string, cause error) error {
	var outage *nodeset.OutageError
	switch {
	case ctx.Err() == nil:
		return errClosed
	case errors.As(cause, &outage):
		return c.noQuorumError(op, name, outage.Replies, outage.Waited).withContext(ctx)
	default:
		return c.newError(op, name).withContext(ctx)
	}
}

// acquireError converts a failed attempt to its public form.
func acquireError(name string, need int, f *retry.Failure) *QuorumError {
	return &QuorumError{
		Op: node.OpAcquire.String(), Name: name, Need: need, Nodes: nodeResults(f.Replies),
		Class: [...]error{retry.Held: ErrHeld, retry.Split: ErrSplit, retry.NoQuorum: ErrNoQuorum}[f.Class],
		Late:  f.Late, Numbers: f.FenceConflict, Connecting: f.ConnectWait, delayed: f.Overloaded,
	}
}
