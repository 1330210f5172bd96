package redlocktest

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock"
)

// A process is one run of a node's simulated server.
type process struct {
	runID   string
	started time.Duration // on the node's clock
}

var processes atomic.Int64

func newProcess(started time.Duration) process {
	return process{runID: fmt.Sprint("process-", processes.Add(1)), started: started}
}

// initialUptime is the uptime of a new Node. It outlasts any restart guard.
const initialUptime = 3 * redlock.MaxTTL

// Restart simulates a server that crashes and comes back at once without its data. It is like
// [Node.Down], [Node.Forget] and [Node.Up], but it also resets the node's uptime, so that clients
// with Options.RestartGuard do not count its votes for a while. A Node that was never
// restarted votes immediately.
//
// No dial fails during a Restart, so waiters get no grace. To simulate an outage, call Down and let
// some time pass first.
func (n *Node) Restart() {
	n.Down()
	n.Forget()
	n.mu.Lock()
	n.process = newProcess(n.clock.Now())
	n.mu.Unlock()
	n.Up()
}

// ReportUptime implements [node.UptimeReporter] for the Node's own connection. The connections
// that Conn returns implement it too.
func (n *Node) ReportUptime() { n.own.ReportUptime() }

func (c *conn) ReportUptime() {
	c.node.mu.Lock()
	defer c.node.mu.Unlock()
	c.reportsUptime = true
}
