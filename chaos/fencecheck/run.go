package main

import (
	"strings"

	"github.com/quorumlock/redlock/chaos/words"
	"github.com/quorumlock/redlock/quorum"
)

// A Run checks properties of one variant of the algorithm in one setting.
type Run struct {
	Name  string
	Shows string // description for -list
	Setting
	Rules
	Claims     claims // the properties to check; 0 means all that apply to the setting
	Regardless bool   // check order and distinct even if nodes lose more data than A5 allows
	Full       bool   // has millions of states, so it runs only with -full or -run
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
	Renewed bool // holders extend and repair their locks
	// Restored makes a client call RaiseFence with the highest token so far, after nodes have
	// lost their data and before the next attempt. The call counts as an attempt.
	Restored bool

	Doubled int // number of commands that are delivered twice
	Others  int // number of tokens issued to other locks that share the counter
	Forgets int // number of times that a node loses all its data
	When    when
	// Spread raises all nodes' counters at a grant whose token exceeds the requested lower bound.
	Spread bool
}

// clocks models the clients' wall clocks, with small numbers instead of microseconds.
type clocks uint8

const (
	equal clocks = iota // constant, so only the counters increase tokens
	apart               // each attempt's clock is behind or ahead
	right               // ahead of every token granted so far
)

// when restricts the times at which nodes may lose their data.
type when uint8

const (
	anyTime         when = iota
	betweenAttempts      // only when expansion.isCalm allows it, between attempts
	withinSlack          // while a quorum of other nodes has extended or repaired the lock
	withinKeys           // while a quorum of other nodes has the holder's key, as A2 allows
)

// Rules describe how a variant differs from the library's algorithm, which is the zero value.
// In that algorithm, a node returns max(counter + 1, floor), and the token is a number that a
// quorum returned. If the first quorum disagrees, each node that still has the key returns a
// new number above all the numbers that the client has seen.
type Rules struct {
	Fence      fenceRule
	Above      bool // with Fence == raised, ignore nodes that first issued a higher number
	AnyKey     bool // the second round does not check that the node has the key
	Repeats    bool // a node issues max(counter, floor), without incrementing
	Quorum     int  // nodes needed for a grant; 0 means a majority
	Agree      int  // nodes that must issue the same number; 0 means a quorum
	Expires    bool // counters have a TTL, so a node loses them but keeps its key
	HealOnly   bool // a repair sets the key without raising the counter
	ExtendOnly bool // an extension does not raise the counter
	RaiseLess  bool // RaiseFence waits for one node fewer than a quorum
}

// A fenceRule selects which of the numbers that the nodes issued becomes the fencing token.
type fenceRule uint8

const (
	agreed   fenceRule = iota // a number that every node of a quorum issued
	greatest                  // the highest number that any node of a quorum issued
	raised                    // like greatest, but first written back to a quorum's counters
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

func (r *Run) quorum() int {
	if r.Quorum > 0 {
		return r.Quorum
	}
	return quorum.Majority(r.Nodes)
}

// agree returns how many nodes must issue the same number for it to become the token.
func (r *Run) agree() int {
	if r.Agree > 0 {
		return r.Agree
	}
	return r.quorum()
}

// keepers returns how many nodes must keep a fencing token for assumption A5 to hold.
func (r *Run) keepers() int { return r.Nodes - r.quorum() + 1 }

func (r *Run) claims() claims {
	switch {
	case r.Claims != 0:
		return r.Claims
	case r.Leased:
		return order | distinct | succession | exclusion
	}
	return order | distinct
}

// endMatters reports whether the end of an attempt or a hold can affect the result of the run.
func (r *Run) endMatters() bool {
	return r.Leased || r.When == betweenAttempts || r.claims()&(succession|exclusion) != 0
}

// isConditional reports whether the property c, order or distinct, is checked only if enough nodes
// have kept their counters.
func (r *Run) isConditional(c claims) bool {
	return r.Forgets > 0 && !r.Regardless && r.claims()&c != 0
}

func (r *Run) start() state {
	return state{left: budget{doubled: uint8(r.Doubled), others: uint8(r.Others), forgets: uint8(r.Forgets)}}
}
