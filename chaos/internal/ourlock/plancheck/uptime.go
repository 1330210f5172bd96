package plancheck

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// uptimeError is how much lower than its real uptime a node's reported uptime may be.
const uptimeError = time.Second

// minUptimeToExtend returns the uptime that a node needs for its vote to count for an extension.
func (x *Checker) minUptimeToExtend() time.Duration { return min(time.Second, x.RestartGuard) }

// reportsAt returns the time by which a node certainly reports at least the given uptime. start is
// the node's Started event.
func (x *Checker) reportsAt(start *history.Event, uptime time.Duration) time.Duration {
	return start.At + x.withDrift(uptime+uptimeError)
}

// oldEnough removes the nodes that may report less than the given uptime at some time during s.
func (x *Checker) oldEnough(nodes []int, s history.Span, uptime time.Duration) []int {
	return slices.DeleteFunc(nodes, func(node int) bool {
		start := x.lastStart(node, s.To)
		return start != nil && x.reportsAt(start, uptime) >= s.From
	})
}

// lastStart returns the node's last Started event up to the given time, or nil.
func (x *Checker) lastStart(node int, at time.Duration) *history.Event {
	for _, e := range slices.Backward(x.starts) {
		if e.Node == node && e.At <= at {
			return e
		}
	}
	return nil
}

// quorumVotesAt returns the earliest time, not before the argument now, at which a quorum of nodes
// certainly reports the minimum uptime, if no node restarts again.
func (x *Checker) quorumVotesAt(now time.Duration) time.Duration {
	if len(x.starts) == 0 {
		return now
	}
	times := make([]time.Duration, x.Nodes)
	for i := range times {
		if start := x.lastStart(i+1, now); start != nil {
			times[i] = x.reportsAt(start, x.MinUptime)
		}
	}
	slices.Sort(times)
	return max(now, times[x.Quorum-1])
}

// isYoung reports whether the restart guard must still reject the node's vote at the given time.
// It returns false if the node's clock was stepped since its start, because the node then reports
// a wrong uptime. Only the loss guard protects against that fault.
func (x *Checker) isYoung(node int, at time.Duration) bool {
	start := x.lastStart(node, at)
	return start != nil && at < start.Until-deadlineRounding && !x.HasMaskedStep(node, history.Span{From: start.At, To: at})
}

func (x *Checker) allNodes() []int {
	nodes := make([]int, x.Nodes)
	for i := range nodes {
		nodes[i] = i + 1
	}
	return nodes
}
