package nodeset

import (
	"time"

	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

// Clean deletes a leftover key from the node in the background, retrying with backoff.
func (m *Member) Clean(l Leftover) {
	now := m.set.Now()
	t := newTask(l, now)
	m.mu.Lock()
	added, dropped := m.cleanup.add(t)
	m.scheduleLocked(now)
	m.mu.Unlock()
	if added {
		m.report(t, Pending)
	}
	if dropped != nil {
		m.report(dropped, Dropped)
	}
}

// SetAnswered reports that the node has answered a SET of value that had timed out. From
// now on, "absent" proves that the key is gone.
func (m *Member) SetAnswered(value token.Value) {
	now := m.set.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cleanup.setAnswered(string(value), now) {
		m.scheduleLocked(now)
	}
}

// FoundLeftover reports that value has blocked an attempt. Any cleanup of that value ends its backoff.
func (m *Member) FoundLeftover(value token.Value) {
	now := m.set.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if t := m.cleanup.tasks[string(value)]; t != nil {
		m.cleanup.makeDue(t, now)
		m.scheduleLocked(now)
	}
}

// report records the start or the end of a task.
func (m *Member) report(t *task, state CleanupState) {
	if value := token.Value(t.Delete.Value); state == Pending {
		m.set.Orphans.Add(value)
	} else {
		m.set.Orphans.Remove(value)
	}
	if hook := m.set.Hooks.Cleanup; hook != nil {
		hook(m.Name, t.Delete, state)
	}
}

// scheduleLocked sets the timer for the next delete. If that must wait for an answer, the
// answer sets the timer.
func (m *Member) scheduleLocked(now time.Duration) {
	due, ok := m.cleanup.nextDue()
	if !ok || m.set.Activity.IsClosed() {
		return
	}
	if m.health.reach != reachable {
		if m.probe.request != nil {
			return
		}
		due = max(due, m.probe.due)
	}
	if m.timer == nil {
		m.timer = m.set.Clock.AfterFunc(due-now, m.sendDeletes)
		return
	}
	m.timer.Reset(due - now)
}

// sendDeletes sends the deletes that are due. An unresponsive node gets only one, as its probe.
func (m *Member) sendDeletes() {
	now := m.set.Now()
	var requests []*node.Request
	m.mu.Lock()
	if m.health.reach == reachable {
		for _, t := range m.cleanup.take(maxDeletes, now) {
			requests = append(requests, m.newDeleteLocked(t, now))
		}
	} else if m.probe.isFree(now) {
		for _, t := range m.cleanup.take(1, now) {
			m.probe.request = m.newDeleteLocked(t, now)
			requests = append(requests, m.probe.request)
		}
	}
	m.scheduleLocked(now)
	m.mu.Unlock()

	for _, r := range requests {
		m.Send(r)
	}
}

func (m *Member) newDeleteLocked(t *task, now time.Duration) *node.Request {
	raced := t.SetInFlight
	return m.newRequest(t.command(now), func(vote node.Vote) {
		now := m.set.Now()
		m.mu.Lock()
		state := m.cleanup.answered(t, vote, raced, now)
		m.scheduleLocked(now)
		m.mu.Unlock()
		if state != Pending {
			m.report(t, state)
		}
	})
}

// newRequest returns a request that belongs to no round. Its answer updates the node's health
// before voted is called.
func (m *Member) newRequest(c *node.Command, voted func(node.Vote)) *node.Request {
	r := &node.Request{Command: c, Timeout: m.ReplyTimeout(), Sent: time.Now()}
	r.To = node.ReceiverFunc(func(a node.Answer) {
		a = Sanitize(a)
		m.Observe(r, Observation{Answer: a, Elapsed: time.Since(r.Sent)})
		voted(a.Vote)
	})
	return r
}

func (m *Member) stopCleanup() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.timer != nil {
		m.timer.Stop()
	}
	m.cleanup = cleanupQueue{}
}
