package redlock

import (
	"errors"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

// NodeState is what a client thinks of a node.
type NodeState uint8

// The states of a node.
const (
	NodeUp      NodeState = iota + 1 // it answers, as far as is known
	NodeFaulty                       // it answers, but refuses a kind of command with an error
	NodeSuspect                      // it did not answer in time
	NodeDown                         // it cannot be reached, or ended the connection
)

func (s NodeState) String() string {
	switch s {
	case NodeUp:
		return "up"
	case NodeFaulty:
		return "faulty"
	case NodeSuspect:
		return "suspect"
	case NodeDown:
		return "down"
	default:
		return "unknown"
	}
}

// NodeHealth is what a client knows of a node from the commands that it sent there. It
// sends none to find out: a node that nobody has asked for long may have changed.
type NodeHealth struct {
	Node      string // its address, without a password
	State     NodeState
	Since     time.Time     // of the state; zero if it has always been NodeUp
	Connected bool          // a command that is sent now leaves at once
	Err       error         // the latest that made it other than NodeUp; it stays when the node is up again
	ErrAt     time.Time     // when that was
	Latency   time.Duration // of the latest answer, from the first send of its round; 0: there was none
}

func (h NodeHealth) String() string {
	s := h.Node + ": " + h.State.String()
	if h.Err != nil && h.State != NodeUp {
		s += ": " + plain(h.Err.Error(), maxShownError)
	}
	return s
}

// Health returns what the client knows of its nodes, in their order. It sends nothing.
// A nil or zero Client has none.
func (c *Client) Health() []NodeHealth {
	if !c.valid() {
		return nil
	}
	all := make([]NodeHealth, len(c.fleet.voters))
	for i, v := range c.fleet.voters {
		all[i] = v.healthNow()
	}
	return all
}

// faults is what is wrong with a node, for people. The voter's mutex guards it.
type faults struct {
	unreachable NodeState            // NodeSuspect, NodeDown, or zero: it answers
	refused     [node.OpCount]string // kinds of errors; "" where there is none
	permanent   [node.OpCount]bool
	successes   int // replies since the last error

	since time.Time
	err   error
	errAt time.Time
}

func (f *faults) state() NodeState {
	switch {
	case f.unreachable != 0:
		return f.unreachable
	case f.refused != [node.OpCount]string{}:
		return NodeFaulty
	default:
		return NodeUp
	}
}

// refusal returns the kind of an error that a node answers: its first words without
// what varies from one to the next.
func refusal(err error) string {
	words := strings.Fields(err.Error())
	return strings.Join(words[:min(len(words), 3)], " ")
}

// answered takes note of a reply, and reports whether that changes what is known.
func (f *faults) answered(op node.Op, a node.Answer, now time.Time) (changed bool) {
	before, kind := f.state(), ""
	if a.Vote == node.VoteError {
		kind = refusal(a.Err)
		f.err, f.errAt, f.successes = a.Err, now, 0
		f.permanent[op] = errors.Is(a.Err, node.ErrConfig)
	} else if f.successes++; f.successes == 8 {
		for op, permanent := range f.permanent {
			if !permanent {
				f.refused[op] = ""
			}
		}
	}
	f.unreachable = 0
	other := int(op) < len(f.refused) && f.refused[op] != kind
	if other {
		f.refused[op] = kind
	}
	return f.changed(before, other, now)
}

// failed takes note of a request that got no reply. sent: it may have reached the node.
func (f *faults) failed(err error, becomes health, sent bool, now time.Time) (changed bool) {
	before := f.state()
	f.err, f.errAt = err, now
	switch {
	case becomes == down:
		f.unreachable = NodeDown
	case sent || f.unreachable == 0: // if it was not sent, no more is known than before
		f.unreachable = NodeSuspect
	}
	return f.changed(before, false, now)
}

func (f *faults) changed(before NodeState, other bool, now time.Time) bool {
	if f.state() != before {
		f.since = now
		return true
	}
	return other && before == NodeFaulty
}

// healthLocked returns the voter's health. v.mu is held.
func (v *voter) healthLocked() NodeHealth {
	return NodeHealth{
		Node: v.name, State: v.faults.state(), Since: v.faults.since,
		Err: v.faults.err, ErrAt: v.faults.errAt, Latency: time.Duration(v.latency.Load()),
	}
}

func (v *voter) healthNow() NodeHealth {
	v.mu.Lock()
	h := v.healthLocked()
	v.mu.Unlock()
	h.Connected = v.node.Ready()
	return h
}

// note changes what is known of the node, and tells Trace of a change.
func (v *voter) note(change func(f *faults, now time.Time) (changed bool)) {
	v.mu.Lock()
	changed := change(&v.faults, time.Now())
	v.troubled.Store(v.faults.state() != NodeUp)
	h := v.healthLocked()
	v.mu.Unlock()
	if t := v.fleet.trace; changed && t.NodeChanged != nil {
		h.Connected = v.node.Ready()
		t.NodeChanged(h)
	}
}
