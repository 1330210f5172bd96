package idlejobs

import (
	"time"

	"github.com/quorumlock/redlock/quorum"
)

// An Outcome is the result of a call.
type Outcome string

// The outcomes.
const (
	Ran      Outcome = "ran"       // the job's function ran, or the extend or release succeeded
	Held     Outcome = "held"      // another server holds the job's lock, or the vote was split
	NoQuorum Outcome = "no quorum" // ErrNoQuorum
	Failed   Outcome = "failed"    // anything else
)

// A Call is a lock operation that an application server makes after an idle period.
type Call struct {
	Group  string // the name of the node group
	Job    string // the same for all calls that contend for one job
	Server int
	Op     string // "job", "extend" or "release"

	From, To time.Duration // relative to the start of the run
	Begun    time.Duration // when the job's function started; zero if it did not run
	Outcome  Outcome
	Err      string
}

// An Outage is a time during which one node of a group was down or hung.
type Outage struct {
	Group    string
	Node     int
	From, To time.Duration // To is 0 if it never ended
}

// A History is the record of one run.
type History struct {
	Servers int // application servers that contend for each job
	Nodes   int // nodes in each group
	Calls   []Call
	Outages []Outage

	Closed    int // idle connections that Redis closed
	Forgotten int // idle connections that a proxy dropped silently
	Restarts  int // single-node restarts during idle periods
	Blackouts int // idle periods in which all nodes of a group were down
	Short     int // jobs that ran while one node was down or paused
	Dials     int

	Stall time.Duration // the longest time for which the process was not scheduled
}

// healthy reports whether a quorum of the group's nodes was up during the whole call.
func (h *History) healthy(c *Call) bool {
	away := map[int]bool{}
	for _, o := range h.Outages {
		if o.Group == c.Group && o.From <= c.To && (o.To == 0 || o.To >= c.From) {
			away[o.Node] = true
		}
	}
	return h.Nodes-len(away) >= quorum.Majority(h.Nodes)
}
