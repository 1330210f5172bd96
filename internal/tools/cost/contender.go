package cost

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/retry"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

const (
	firstPoll    = 250 * time.Millisecond // jitter can double it
	retryMin     = 10 * time.Millisecond  // the default of Options.RetryMin
	listenerBeat = time.Second            // how often a client considers a PING on its subscription
	listenerIdle = 30 * time.Second       // how long a client keeps an unused subscription
)

// contenders returns the contenders' mean cost over evenly spaced values of the jitter.
func (w Workload) contenders(nodes int) (b Breakdown) {
	if w.Contenders() == 0 {
		return b
	}
	const samples = 8
	for jitter := firstPoll / samples / 2; jitter < firstPoll; jitter += firstPoll / samples {
		for ahead := range w.OtherHosts() {
			w.addContenders(&b, nodes, w.polls(jitter, ahead))
		}
	}
	for _, sum := range []*Count{&b.Handshake, &b.Ping, &b.Acquire, &b.Release, &b.Wait} {
		*sum = Count{(sum.Received + samples/2) / samples, (sum.Executed + samples/2) / samples}
	}
	return b
}

// addContenders adds the cost of one host's contenders to b, if each waiter polls at the given times.
func (w Workload) addContenders(b *Breakdown, nodes int, polls []time.Duration) {
	ops, count := w.operations(), w.Contenders()
	b.Acquire = b.Acquire.Plus(ops.refused.Times(nodes * count))
	b.Release = b.Release.Plus(rollback.Times(nodes * count))
	if w.Wait {
		b.Wait = b.Wait.Plus(enqueue.Plus(grant).Times(count))
		for done := range polls {
			b.Wait = b.Wait.Plus(poll.Plus(look.Times(looksAfter(done, nodes))).Times(count))
		}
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
}

// polls returns the times of a waiter's polls, counted from its arrival behind ahead other waiters.
func (w Workload) polls(jitter time.Duration, ahead int) (times []time.Duration) {
	job, every := w.Job(0), w.Every()
	for now := job.Arrival; w.Wait && now < job.End; {
		times = append(times, now-job.Arrival)
		command := node.Command{Value: jitter.String()} // Patience derives its own jitter from the value
		switch len(times) {
		case 1:
			command.Wait = firstPoll + jitter
		case 2: // confirms the holder, and returns at once
			continue
		default:
			command.Wait = max(firstPoll+jitter, retry.LongPoll(now-job.Arrival, ahead))
		}
		now += max(command.Patience("", w.TTL-now%every, ahead), retryMin)
	}
	return times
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
func (t traffic) listen(polls []time.Duration) (subscriptions, pings int) {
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
			sent, _ := slices.BinarySearch(polls, beat-job.Arrival)
			if sent > 0 && (checked == 0 || beat-checked >= redisnode.ListenerPolls*retry.LongPoll(polls[sent-1], 0)) {
				pings++
				checked = beat
			}
		}
	}
	return subscriptions, pings
}
