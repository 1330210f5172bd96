package redlocktest

import (
	"time"

	"github.com/quorumlock/redlock/node"
)

// A Record describes a command that a [Node] received, and its result.
type Record struct {
	node.Command

	// Answer is the result of executing the command, whether or not the client received it. It
	// is zero if the command has not been executed, because the node is hung or the command was
	// delayed or lost.
	Answer node.Answer

	Arrived time.Time // when the node accepted the request from Send
	Done    time.Time // when the command was executed; zero if it was not
}

// maxRecords limits the number of records that a node retains.
const maxRecords = 100_000

// A journal retains the latest records and counts all commands. Records are numbered from zero.
type journal struct {
	records []Record // number i is at i % maxRecords
	next    int      // number of the next record
	count   map[node.Op]int
}

func (j *journal) add(r Record) (number int) {
	if j.count == nil {
		j.count = make(map[node.Op]int)
	}
	j.count[r.Op]++
	if len(j.records) < maxRecords {
		j.records = append(j.records, r)
	} else {
		j.records[j.next%maxRecords] = r
	}
	j.next++
	return j.next - 1
}

// done stores the result in a record, unless the record has been overwritten.
func (j *journal) done(number int, a node.Answer, at time.Time) {
	if j.next-number > maxRecords {
		return
	}
	r := &j.records[number%maxRecords]
	r.Answer, r.Done = a, at
}

// Commands returns the last 100,000 commands that the node received, oldest first. It omits
// requests that were refused or withdrawn before they began.
func (n *Node) Commands() []Record {
	n.mu.Lock()
	defer n.mu.Unlock()
	first := 0 // index of the oldest record
	if n.log.next > maxRecords {
		first = n.log.next % maxRecords
	}
	records := make([]Record, 0, len(n.log.records))
	records = append(records, n.log.records[first:]...)
	return append(records, n.log.records[:first]...)
}

// Count returns the number of commands with the given operation that the node has received.
func (n *Node) Count(op node.Op) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.count[op]
}
