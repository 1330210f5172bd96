package main

import (
	"strings"

	"github.com/quorumlock/redlock/chaos/words"
)

// A Run checks properties of one variant of the algorithm in one setting.
type Run struct {
	Name  string
	Shows string // description for -list
	Setting
	Rules
	Claims     claims // 0: all that the setting allows
	Regardless bool   // check order and distinct even if nodes lose more data than A5 allows
	Full       bool   // has many millions of states: only with -full, or by name
}

// A Setting defines the possible events. In every setting, attempts start at any time, and
// commands and replies may be lost, reordered, or delayed beyond the end of their attempt.
type Setting struct {
	Nodes    int
	Attempts int
	Clocks   clocks
	// Leased keeps a node's key until its attempt has ended, as A1 and A2 guarantee. Otherwise
	// keys may expire at any time.
	Leased  bool
	Renewed bool // holders extend and repair their lock
	// Restored makes a client call RaiseFence with the highest token so far, after nodes have
	// lost their data and before the next attempt. The call counts as an attempt.
	Restored bool

	Doubled int // number of commands that are delivered twice
	Others  int // number of tokens issued to other locks that share the counter
	Forgets int // number of times that a node loses all its data
	When    when
	Spread  bool // a token above the requested lower bound reaches all nodes before any other event
}

// clocks models the clients' wall clocks, with small numbers instead of microseconds.
type clocks uint8

const (
	equal clocks = iota // constant, so only the counters increase tokens
	apart               // each attempt's clock is behind or ahead
	right               // ahead of every fence so far
)

// when restricts the times at which nodes may lose their data.
type when uint8

const (
	anyTime         when = iota
	betweenAttempts      // while no attempt is under way, and unless Restored only if enough nodes for A5 keep each fence
	withinSlack          // while a quorum of other nodes has extended or healed the lock
	withinKeys           // while a quorum of other nodes has the holder's key, as A2 allows
)

// Rules describe how a variant differs from the library's algorithm, which is the zero value.
// In that algorithm, a node returns max(counter + 1, floor), and the token is a number that a
// quorum returned. If the first quorum disagrees, each node that still has the key returns a
// new number above all the numbers that the client has seen.
type Rules struct {
	Fence      fenceRule
	Above      bool // Raised: a node counts only if it had not itself given a greater number
	AnyKey     bool // the second round does not ask for the key
	Repeats    bool // a node gives max(counter, floor)
	Quorum     int  // number of nodes that grant a lock; 0: more than half
	Agree      int  // number of nodes that must give the same number; 0: a quorum
	Expires    bool // counters have a TTL: they are forgotten while the keys stay
	HealOnly   bool // a heal sets the key and leaves the counter as it is
	ExtendOnly bool // an extension leaves the counter as it is
	RaiseLess  bool // RaiseFence returns when one node less than a quorum has answered
}

// A fenceRule says which number becomes the fence.
type fenceRule uint8

const (
	agreed   fenceRule = iota // one that a quorum gave
	greatest                  // the greatest that a quorum gave
	raised                    // the same, after a quorum has raised its counters to at least that
)

// String describes the setting in a line.
func (s Setting) String() string {
	parts := []string{words.Plural(s.Nodes, "node"), words.Plural(s.Attempts, "attempt")}
	add := func(is bool, text string) {
		if is {
			parts = append(parts, text)
		}
	}
	add(s.Clocks == apart, "skewed clocks")
	add(s.Clocks == right, "correct clocks")
	add(s.Spread, "token on all nodes")
	add(s.Leased, "no early expiry")
	add(s.Renewed, "extensions")
	add(s.Restored, "RaiseFence")
	add(s.Doubled > 0, words.Plural(s.Doubled, "duplicate"))
	add(s.Others > 0, words.Plural(s.Others, "token")+" for other locks")
	add(s.Forgets > 0, words.Plural(s.Forgets, "wipe")+[]string{"", " between attempts", " after an extension", " within A2"}[s.When])
	return strings.Join(parts, ", ")
}

// quorum returns how many nodes grant a lock.
func (r *Run) quorum() int {
	if r.Quorum > 0 {
		return r.Quorum
	}
	return r.Nodes/2 + 1
}

// agree returns how many nodes must give the same number.
func (r *Run) agree() int {
	if r.Agree > 0 {
		return r.Agree
	}
	return r.quorum()
}

// keepers returns how many nodes must keep a fence by A5.
func (r *Run) keepers() int { return r.Nodes - r.quorum() + 1 }

// claims returns the properties to check.
func (r *Run) claims() claims {
	switch {
	case r.Claims != 0:
		return r.Claims
	case r.Leased:
		return order | distinct | succession | exclusion
	}
	return order | distinct
}

// endMatters reports whether the end of an attempt or a hold makes a difference.
func (r *Run) endMatters() bool {
	return r.Leased || r.When == betweenAttempts || r.claims()&(succession|exclusion) != 0
}

// isConditional reports whether the claim, order or distinct, is made only where enough nodes remember.
func (r *Run) isConditional(c claims) bool {
	return r.Forgets > 0 && !r.Regardless && r.claims()&c != 0
}

// start returns the state in which nothing has happened.
func (r *Run) start() state {
	return state{left: budget{doubled: uint8(r.Doubled), others: uint8(r.Others), forgets: uint8(r.Forgets)}}
}
