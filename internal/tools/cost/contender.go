package cost

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/quorum"
)

const (
	firstPoll    = 250 * time.Millisecond // jitter can double it
	retryMin     = 10 * time.Millisecond  // the default of Options.RetryMin
	listenerBeat = time.Second            // how often a client considers a PING on its subscription
	listenerIdle = 30 * time.Second       // how long a client keeps an unused subscription
)

// contenders returns the contenders' mean cost over the jitter and the places in the queue.
func (w Workload) contenders(nodes int) (b Breakdown) {
	if w.Contenders() == 0 || w.OtherHosts() == 0 {
		return b
	}

	waiters := w.Waiters()
	for _, waiter := range waiters {
		w.addContenders(&b, nodes, waiter)
	}

	scale := func(sum int) int { return (sum*w.OtherHosts() + len(waiters)/2) / len(waiters) }
	for _, sum := range []*Count{&b.Handshake, &b.Ping, &b.Acquire, &b.Release, &b.Wait} {
		*sum = Count{scale(sum.Received), scale(sum.Executed)}
	}
	return b
}

// addContenders adds the cost of one host's contenders to b, if each of them waits as waiter does.
func (w Workload) addContenders(b *Breakdown, nodes int, waiter Waiter) {
	ops, count := w.operations(), w.Contenders()
	b.Acquire = b.Acquire.Plus(ops.refused.Times(nodes * count))
	b.Release = b.Release.Plus(rollback.Times(nodes * count))
	if w.Wait {
		b.Wait = b.Wait.Plus(enqueue.Plus(grant).Times(count))
		for done := range waiter.polls {
			b.Wait = b.Wait.Plus(poll.Plus(look.Times(looksAfter(done, nodes))).Times(count))
		}
		b.Acquire = b.Acquire.Plus(ops.swap.Times(count), ops.acquire.Times((nodes-1)*count))
		b.Release = b.Release.Plus(release.Plus(dequeue).Times(nodes * count))
	}
	clients, perClient := 1, w
	if w.ShortLived {
		clients, perClient.Jobs, perClient.Contended = count, 1, 1
	}
	for _, t := range perClient.traffic(nodes, waiter.polls) {
		subscriptions, pings := t.listen(waiter)
		b.Handshake = b.Handshake.Plus(ops.handshake.Plus(subscribe.Times(subscriptions)).Times(clients))
		b.Ping = b.Ping.Plus(ping.Times((pings + t.idleGaps()) * clients))
	}
}

// looksAfter returns the number of other nodes on which a waiter reads the key after that many polls.
func looksAfter(polls, nodes int) int {
	if polls > 1 && bits.OnesCount(uint(polls)) == 1 {
		return quorum.Majority(nodes) - 1
	}
	return 0
}

// traffic describes how a client's contenders use one node.
type traffic struct {
	requests []time.Duration
	waiters  []Job // the jobs whose queue is on this node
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
			send(job.Arrival+at, queue, 1+looksAfter(done, nodes))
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
func (t traffic) listen(waiter Waiter) (subscriptions, pings int) {
	var beat, checked time.Duration
	for i, job := range t.waiters {
		if i == 0 || job.Arrival-t.waiters[i-1].End >= listenerIdle {
			subscriptions++
			// The handshake delays the listener's timer slightly. Its first tick always sends a PING.
			beat, checked = job.Arrival+listenerBeat+time.Millisecond, 0
		}
		if i+1 < len(t.waiters) {
			job.End = min(job.End, t.waiters[i+1].Arrival)
		}
		for ; beat < job.End; beat += listenerBeat {
			sent, _ := slices.BinarySearch(waiter.polls, beat-job.Arrival)
			if sent > 0 && (checked == 0 || beat-checked >= redisnode.ListenerPolls*waiter.longPoll(waiter.polls[sent-1])) {
				pings++
				checked = beat
			}
		}
	}
	return subscriptions, pings
}
