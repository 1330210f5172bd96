package workload

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// idleAfter is the idle time after which a client checks a connection with a PING. Jobs, ticks and
// Client.Ping share a connection, so the checks must be counted for all of them together.
const idleAfter = 5 * time.Second

// A request is a use of a connection.
type request struct {
	at        time.Duration
	extension bool // an extension needs no check
	watch     bool // the GET that starts a watch, which needs no check either, or a later extension
}

// A connection counts the checks that precede its requests.
type connection struct {
	used   bool
	last   time.Duration // the time of the latest request, if used
	checks int
}

// send records a request, which must not precede the previous request.
func (c *connection) send(r request) {
	if c.used && !r.extension && !r.watch && r.at-c.last > idleAfter {
		c.checks++
	}
	c.used, c.last = true, r.at
}

// countChecks returns the checks on a connection for requests that are sorted by time.
func countChecks(requests []request) int {
	var c connection
	for _, r := range requests {
		c.send(r)
	}
	return c.checks
}

// sumChecks returns the sum of checks over the connections of all hosts with that role.
func (s Spec) sumChecks(r role, nodes int, checks func(role) int) int {
	if r == holder || !s.Wait {
		return s.hosts(r) * nodes * checks(r)
	}
	queues := s.queueNodes(nodes)
	return s.hosts(r)*(nodes-queues)*checks(contender) + queues*s.sumPollerChecks(checks)
}

// sumPollerChecks returns the sum of checks over the waiting hosts, on a node that has a queue. A waiter
// far from the front polls so rarely that its connection becomes idle.
func (s Spec) sumPollerChecks(checks func(role) int) int {
	byRole := map[role]int{} // rounding leaves only a few roles, which keeps the prediction fast
	return s.sumOverWaiters(func(w cost.Waiter) int {
		pause := (w.LongestPause() + time.Second - 1).Truncate(time.Second)
		poller := role{pollEvery: max(pause, idleAfter)} // shorter pauses need no check either

		if _, ok := byRole[poller]; !ok {
			byRole[poller] = checks(poller)
		}
		return byRole[poller]
	})
}

// sumOverWaiters estimates the sum of count over the other hosts, from a sample of them.
func (s Spec) sumOverWaiters(count func(cost.Waiter) int) int {
	waiters, sum := s.Waiters(), 0
	for _, w := range waiters {
		sum += count(w)
	}
	return sum * s.OtherHosts() / max(len(waiters), 1)
}

// queueNodes estimates the number of nodes on which one client waits at the same time.
func (s Spec) queueNodes(nodes int) int {
	if s.Tick == 0 || s.ShortLived {
		return 1
	}
	return min(s.PerPeriod, nodes)
}

// checksUnderOnce returns the checks that the ticks of one host need on one node.
func (s Spec) checksUnderOnce(r role) int {
	if s.ShortLived { // only the client of a period's first tick can live long enough to be idle
		return s.Jobs * countChecks(s.jobRequests(r, s.Job(0)))
	}
	return countChecks(s.requests(r))
}

// checksAddedByPing returns how many checks the calls of Client.Ping add on one connection. The
// result is negative if the calls keep the connection from being idle.
func (s Spec) checksAddedByPing(r role) int {
	part := s.listedPart()
	requests := part.requests(r)

	var c connection
	pending := requests
	for call := range part.pings() {
		ping := request{at: s.pingTime(call)}
		for ; len(pending) > 0 && pending[0].at < ping.at; pending = pending[1:] {
			c.send(pending[0])
		}
		c.send(ping)
	}
	for _, next := range pending {
		c.send(next)
	}

	return int(float64(c.checks-countChecks(requests)) * ratio(s.Jobs, part.Jobs))
}

// listedPart returns s with few enough jobs to list their requests.
func (s Spec) listedPart() Spec {
	if s.Tick == 0 {
		s.Jobs = min(s.Jobs, maxSampleJobs)
	}
	return s
}

// requests returns the requests of a long-lived client without Client.Ping, sorted by time.
func (s Spec) requests(r role) (all []request) {
	if s.Tick == 0 {
		for i := range s.Jobs {
			all = append(all, s.jobRequests(r, s.Job(i))...)
		}
		return sortedByTime(all)
	}

	// The jobs of a period send their requests at the same times, so one job stands for all.
	inPeriod := s.jobRequests(r, s.Job(0))
	early, idle := s.ticks(r)
	for _, at := range slices.Concat(early, idle) {
		inPeriod = append(inPeriod, request{at: at})
	}

	for start := time.Duration(0); start < s.span(); start += s.Period {
		for _, next := range inPeriod {
			next.at += start
			all = append(all, next)
		}
	}
	return sortedByTime(all)
}

func sortedByTime(requests []request) []request {
	slices.SortFunc(requests, func(a, b request) int { return cmp.Compare(a.at, b.at) })
	return requests
}

// jobRequests returns the requests for one job, sorted by time.
func (s Spec) jobRequests(r role, job cost.Job) []request {
	if r == holder {
		requests := []request{{at: job.Start}}
		readAt, isWatched := job.Start+lease.FirstRepair, s.IsWatched()
		if isWatched {
			requests = append(requests, request{at: readAt, watch: true})
		}
		for at, every := job.Start+s.Every(), s.Every(); at < job.End; at += every {
			requests = append(requests, request{at: at, extension: true, watch: isWatched && at >= readAt})
		}
		return sortedByTime(append(requests, request{at: job.End}))
	}

	arrival := []request{{at: job.Arrival}}
	switch {
	case !job.Contended:
		return nil
	case !s.Wait:
		return arrival
	case r == contender:
		return slices.Concat(arrival, s.recordReads(job), []request{{at: job.End}})
	}

	requests := slices.Concat(arrival, s.recordReads(job))
	for at := job.Arrival + r.pollEvery; at < job.End; at += r.pollEvery {
		requests = append(requests, request{at: at})
	}
	return sortedByTime(append(requests, request{at: job.End}))
}

// recordReads returns the requests with which a waiter looks for the record of a job under once.
func (s Spec) recordReads(job cost.Job) (reads []request) {
	every := s.TTL / 3
	for at := job.Arrival + every; s.Tick > 0 && at < job.End; at += every {
		reads = append(reads, request{at: at})
	}
	return reads
}
