package redlocktest

import "time"

// A report travels like a reply: Hang holds it back, Slow delays it, and it is lost with its connection. It
// never overtakes a VoteYes for its claim, because that answer would end the holder's doubt again.

// reportLocked sends the report of w. The caller must call giveReports after it has unlocked the mutex.
func (n *Node) reportLocked(w *watch) {
	switch {
	case n.mode == hung:
		n.unsent = append(n.unsent, w)
	case n.slow == 0:
		n.arrived = append(n.arrived, w)
	default:
		time.AfterFunc(n.slow, func() {
			n.mu.Lock()
			n.arrived = append(n.arrived, w)
			n.mu.Unlock()
			n.giveReports()
		})
	}
}

// resumeWatchesLocked sends the reports and executes the reads that a hang has held back.
func (n *Node) resumeWatchesLocked() {
	for _, w := range n.unsent {
		n.reportLocked(w)
	}
	for _, w := range n.unread {
		n.readLocked(w)
	}
	n.unsent, n.unread = nil, nil
}

// giveReports gives the holders the reports that have arrived, unless an answer must come first.
func (n *Node) giveReports() {
	var ready, waiting []*watch
	n.mu.Lock()
	for _, w := range n.arrived {
		switch {
		case !w.isConnectedLocked():
		case n.accepted[w.claim] > 0:
			waiting = append(waiting, w)
		default:
			ready = append(ready, w)
		}
	}
	n.arrived = waiting
	n.mu.Unlock()

	for _, w := range ready {
		w.to.Report()
	}
}

// answered records that the client has the answer to m, which reports had to wait for.
func (n *Node) answered(m *message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := m.claim()
	n.accepted[c]--
	if n.accepted[c] == 0 {
		delete(n.accepted, c)
	}
}
