package cost

import (
	"time"

	"github.com/quorumlock/redlock/internal/lock/retry"
	"github.com/quorumlock/redlock/node"
)

const (
	jitterSamples = 8
	maxWaiters    = 8 * jitterSamples // keeps a prediction fast for any number of hosts
)

// A Waiter is a contender with a certain jitter and a certain place in the lock's queue.
type Waiter struct {
	job    Job
	jitter time.Duration
	ahead  int             // the number of waiters before it
	polls  []time.Duration // counted from its arrival; empty if the contenders do not wait
}

// Waiters returns a sample of the contenders of a job, with evenly spaced values of the jitter and
// places in the queue. Each element stands for the same share of the other hosts.
func (w Workload) Waiters() []Waiter {
	waiters := make([]Waiter, min(jitterSamples*w.OtherHosts(), maxWaiters))
	for i := range waiters {
		waiter := Waiter{
			job:    w.Job(0),
			jitter: midpoint(firstPoll, i%jitterSamples, jitterSamples),
			ahead:  midpoint(w.OtherHosts(), i, len(waiters)),
		}
		waiter.polls = w.polls(waiter)
		waiters[i] = waiter
	}
	return waiters
}

// midpoint returns the middle of part i, if whole is divided into that many equal parts.
func midpoint[T int | time.Duration](whole T, i, parts int) T { return whole * T(2*i+1) / T(2*parts) }

// polls returns the times of a waiter's polls, counted from its arrival.
func (w Workload) polls(waiter Waiter) (times []time.Duration) {
	job, every := waiter.job, w.Every()
	for now := job.Arrival; w.Wait && now < job.End; {
		times = append(times, now-job.Arrival)
		command := node.Command{Value: waiter.jitter.String()} // Patience derives its own jitter from the value
		switch len(times) {
		case 1:
			command.Wait = firstPoll + waiter.jitter
		case 2: // confirms the holder, and returns at once
			continue
		default:
			command.Wait = waiter.longPoll(now - job.Arrival)
		}
		now += max(command.Patience("", w.TTL-now%every, waiter.ahead), retryMin)
	}
	return times
}

// longPoll returns the node.Command.Wait of a poll in a queue that does not move. It falls with the place
// in the queue, so a waiter far from the front checks its subscription more often than it polls.
func (w Waiter) longPoll(waited time.Duration) time.Duration {
	return max(firstPoll+w.jitter, retry.LongPoll(waited, w.ahead))
}

// LongestPause returns the longest time between two polls.
func (w Waiter) LongestPause() (longest time.Duration) {
	for i := 1; i < len(w.polls); i++ {
		longest = max(longest, w.polls[i]-w.polls[i-1])
	}
	return longest
}

// SubscriptionPings returns how often the waiter checks a new subscription with a PING.
func (w Waiter) SubscriptionPings() int {
	_, pings := traffic{waiters: []Job{w.job}}.listen(w)
	return pings
}
