// Package doctor finds out whether Redis masters are what the lock assumes of them. It first
// reads facts and then judges them, without asking again.
package doctor

import (
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/quorumlock/redlock/internal/record"
)

// A fleet is all that is known of the masters and of how they are used.
type fleet struct {
	masters     []*master
	prefix      string
	ttl         time.Duration // the longest in use
	guard       time.Duration // the restart guard, or 0
	lossGuard   time.Duration // or 0
	nodeTimeout time.Duration
	exposed     string // how others can learn the passwords
	readOnly    bool   // checks that write are skipped

	incomplete record.Copies // a record that lacks copies, if one was found
}

// size and reachable count nodes, so they count a Cluster once.
func (f *fleet) size() int      { return len(perNode(f.masters)) }
func (f *fleet) reachable() int { return len(perNode(f.answering())) }
func (f *fleet) quorum() int    { return f.size()/2 + 1 }

// count returns the number of nodes that have a matching master.
func (f *fleet) count(matches func(*master) bool) int {
	return len(perNode(slices.DeleteFunc(slices.Clone(f.masters), func(m *master) bool { return !matches(m) })))
}

// answering are the masters that could be connected to.
func (f *fleet) answering() []*master {
	return slices.DeleteFunc(slices.Clone(f.masters), func(m *master) bool { return m.down != "" })
}

// A master is what was read of one.
type master struct {
	name string
	ips  []string
	down string // why there is no connection

	index        int      // of its node in the list of addresses
	cluster      string   // the name of its node, if the address has cluster=true
	members      []string // the server IDs of the Cluster to which the server belongs
	foreignSeeds []string // the seeds of its node that belong to another Cluster

	passwords []string // removed from error replies

	facts  map[string]string // INFO's and CONFIG GET's by name, and our own
	unread map[string]gap    // facts that could not be read

	refused  string            // what it said to SET, if that has nothing to do with rights
	denied   map[string]string // rights to lock that are missing, and what they are for
	disabled map[string]string // commands that the server does not offer, and what they are for
	seen     []string          // other masters whose probe was found here
	runs     []string          // the run_id of several connections
	open     bool              // it lets in users without a password
	power    []string          // what the locks' user may do and no lock needs

	noUptime string        // why the lock user cannot read the uptime
	votesAt  time.Time     // zero unless the restart guard keeps the node from voting
	uptime   time.Duration // as reported to the lock user; negative if the clock was set back

	writeTimes []time.Duration // of writes, in order of length
	slowest    command
	clock      []reading
	endless    []string // keys that never expire
}

// number returns a fact as a number, 0 if it is none.
func (m *master) number(fact string) int64 {
	n, _ := strconv.ParseInt(m.facts[fact], 10, 64)
	return n
}

// percentile returns the write that took longer than a part p of all.
func (m *master) percentile(p float64) time.Duration {
	if len(m.writeTimes) == 0 {
		return 0
	}
	return m.writeTimes[int(math.Ceil(p*float64(len(m.writeTimes))))-1]
}
