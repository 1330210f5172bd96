package quiet

import (
	"time"

	"github.com/quorumlock/redlock/quorum"
)

// An Outcome is the result of a call.
type Outcome string

// The outcomes.
const (
	Ran      Outcome = "ran"       // a job: its function ran; else: it succeeded
	Held     Outcome = "held"      // a job: another server runs it, or contenders split the nodes
	NoQuorum Outcome = "no quorum" // ErrNoQuorum
	Failed   Outcome = "failed"    // anything else
)

// A Call is the first command of a server after a silence.
type Call struct {
	Group  string // which nodes
	Job    string // the calls of a job have it in common
	Server int
	Op     string // "job", "extend" or "release"

	From, To time.Duration // since the beginning
	Begun    time.Duration // of a job that ran: when its function began
	Outcome  Outcome
	Err      string
}

// An Outage is a time during which one node of a group was down or hung.
type Outage struct {
	Group    string
	Node     int
	From, To time.Duration // To is 0 if it never ended
}

// A History is what happened in a soak.
type History struct {
	Servers int // that want each job
	Nodes   int // of each group
	Calls   []Call
	Outages []Outage

	Closed    int // idle connections that servers ended
	Forgotten int // idle flows that a proxy forgot
	Restarts  int // of single nodes or minorities during silences
	Blackouts int // silences in which all nodes of a group were down
	Short     int // jobs with a minority away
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
