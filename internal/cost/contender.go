package cost

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/internal/retry"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

const (
	firstPoll    = 375 * time.Millisecond // the mean of the jittered interval
	retryMin     = 10 * time.Millisecond  // the default of Options.RetryMin
	listenerBeat = time.Second            // how often a client considers a PING on its subscription
	listenerIdle = 30 * time.Second       // how long a client keeps an unused subscription
)

func (w Workload) contenders(nodes int) Bill {
	ops, count, polls := w.operations(), w.Contenders(), w.polls()
	if count == 0 {
		return Bill{}
	}
	b := Bill{Acquire: ops.refused.Times(nodes * count), Release: rollback.Times(nodes * count)}
	if w.Wait {
		looks := (bits.Len(uint(len(polls)-1)) - 1) * (quorum.Majority(nodes) - 1)
		b.Wait = enqueue.Plus(poll.Times(len(polls)), look.Times(max(looks, 0)), grant).Times(count)
		b.Acquire = b.Acquire.Plus(ops.swap.Times(count), ops.acquire.Times((nodes-1)*count))
		b.Release = b.Release.Plus(release.Plus(dequeue).Times(nodes * count))
	}
	clients, perClient := 1, w
	if w.ShortLived {
		clients, perClient.Jobs, perClient.Contended = count, 1, 1
	}
	for _, t := range perClient.traffic(nodes, polls) {
		subscriptions, pings := t.listen(polls)
		b.Handshake = b.Handshake.Plus(ops.handshake.Plus(subscribe.Times(subscriptions)).Times(clients))
		b.Ping = b.Ping.Plus(ping.Times((pings + t.idleGaps()) * clients))
	}
	return b
}

// polls returns the times of a waiter's polls, counted from its arrival.
func (w Workload) polls() (times []time.Duration) {
	job, every := w.Job(0), w.Every()
	for now := job.Arrival; w.Wait && now < job.End; {
		times = append(times, now-job.Arrival)
		command := node.Command{Wait: pollInterval(times, len(times)-1)}
		if len(times) == 2 { // the second poll only confirms the holder
			command.Wait = 0
		}
		now += max(command.Patience("", w.TTL-now%every, 0), retryMin)
	}
	return times
}

// pollInterval returns the longest time for which poll i is parked.
func pollInterval(polls []time.Duration, i int) time.Duration {
	if i == 0 {
		return firstPoll
	}
	return retry.LongPoll(polls[i])
}

// traffic describes how a client's contenders use one node.
type traffic struct {
	requests []time.Duration
	waiters  []Job // whose queue is on this node
}

// traffic returns the contenders' use of each node, if they share a client.
func (w Workload) traffic(nodes int, polls []time.Duration) []traffic {
	all := make([]traffic, nodes)
	send := func(at time.Duration, first, count int) {
		for i := range count {
			t := &all[(first+i)%nodes]
			t.requests = append(t.requests, at)
		}
	}
	hash := rand.New(rand.NewPCG(1, 1)) // stands in for the hash that selects the queue node
	for i := range w.Jobs {
		job := w.Job(i)
		if !job.Contended {
			continue
		}
		send(job.Arrival, 0, nodes)
		if !w.Wait {
			continue
		}
		queue := hash.IntN(nodes)
		all[queue].waiters = append(all[queue].waiters, job)
		for done, at := range polls {
			send(job.Arrival+at, queue, 1)
			if done > 1 && bits.OnesCount(uint(done)) == 1 {
				send(job.Arrival+at, queue+1, quorum.Majority(nodes)-1)
			}
		}
		send(job.End, 0, nodes)
	}
	return all
}

// idleGaps returns the number of requests that find the connection idle.
func (t traffic) idleGaps() (gaps int) {
	slices.Sort(t.requests)
	for i := 1; i < len(t.requests); i++ {
		if t.requests[i]-t.requests[i-1] >= idleAfter {
			gaps++
		}
	}
	return gaps
}

// listen returns how often the client subscribes on the node, and how often it checks the
// subscription with a PING. The newest waiter has the shortest poll interval, and sets the pace.
func (t traffic) listen(polls []time.Duration) (subscriptions, pings int) {
	var beat, checked time.Duration
	for i, job := range t.waiters {
		if i == 0 || job.Arrival-t.waiters[i-1].End >= listenerIdle {
			subscriptions++
			beat, checked = job.Arrival, 0 // a new subscription is checked at its first beat
		}
		if i+1 < len(t.waiters) {
			job.End = min(job.End, t.waiters[i+1].Arrival)
		}
		for ; beat < job.End; beat += listenerBeat {
			sent, _ := slices.BinarySearch(polls, beat-job.Arrival)
			if sent > 0 && (checked == 0 || beat-checked >= redisnode.ListenerPolls*pollInterval(polls, sent-1)) {
				pings++
				checked = beat
			}
		}
	}
	return subscriptions, pings
}
