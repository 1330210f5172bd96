package workload

import (
	"time"

	"github.com/quorumlock/redlock/internal/tools/cost"
)

// The cost on one node of the commands that package cost does not export or does not model.
var (
	check        = cost.Count{Received: 1, Executed: 1} // PING
	tracking     = cost.Count{Received: 1, Executed: 1} // CLIENT TRACKING
	subscription = cost.Count{Received: 2, Executed: 2} // HELLO and SUBSCRIBE
	readAbsent   = cost.Count{Received: 1, Executed: 2} // a script that calls GET
	readRecord   = cost.Count{Received: 1, Executed: 3} // a script that calls GET and PTTL
	create       = cost.Count{Received: 1, Executed: 1} // SET
	replace      = cost.Count{Received: 1, Executed: 3} // a script that calls GET and SET

	// The holder reads the record. Under the lock, it reads the record again, the -keep record and
	// the attempt. It then creates the attempt and the record, and closes the attempt.
	recordRun = readAbsent.Times(4).Plus(create.Times(2), replace)
)

// subscriptionIdle is how long a client keeps an unused subscription.
const subscriptionIdle = 30 * time.Second

// Predict extends [cost.Workload.Predict] with the timers. Holders includes all commands of host 0,
// and Contenders those of the other hosts. Acquire includes the commands for records and for the
// key of Client.Ping.
func (s Spec) Predict(nodes int) (p cost.Prediction) {
	if s.Tick > 0 {
		p = cost.Prediction{Holders: s.predictHolder(nodes), Contenders: s.predictContenders(nodes)}
	} else {
		p = s.Workload.Predict(nodes)
	}

	if s.Ping > 0 {
		s.addPings(&p.Holders, holder, nodes)
		s.addPings(&p.Contenders, contender, nodes)
		p.Holders.Tracking = p.Holders.Tracking.Plus(tracking.Times(nodes * s.switchesAddedByPing()))
	}
	return p
}

// oneJob returns a single job of s as a plain lock, with its contenders.
func (s Spec) oneJob() cost.Workload {
	w := s.Workload
	w.Jobs = 1
	w.Endless = false
	return w
}

// holding returns the commands on one node for a single job of s as a plain lock, without contenders.
func (s Spec) holding() cost.Breakdown {
	w := s.oneJob()
	w.Contended = 0
	return w.Predict(1).Holders
}

// addPings adds the calls of Client.Ping on the hosts with that role to b.
func (s Spec) addPings(b *cost.Breakdown, r role, nodes int) {
	connections := nodes * s.hosts(r)
	setKey := s.holding().Acquire
	b.Acquire = b.Acquire.Plus(setKey.Times(s.pings() * connections))
	b.Ping = b.Ping.Plus(check.Times(s.sumChecks(r, nodes, s.checksAddedByPing)))

	if b.Handshake.Received == 0 { // the hosts connect only for Ping
		b.Handshake = s.holding().Handshake.Times(connections)
	}
}

// switchesAddedByPing returns how many CLIENT TRACKING commands the calls of Client.Ping add on one
// connection of host 0. With fencing, Ping sends a script, which suspends tracking until the next extension.
func (s Spec) switchesAddedByPing() int {
	if !s.Fencing {
		return 0
	}

	part, switches := s.listedPart(), 0
	requests := part.requests(holder)
	for i, next := range requests[1:] {
		previous := requests[i]
		if previous.watch && next.watch && part.pingsBefore(previous.at) < part.pingsBefore(next.at) {
			switches += 2
		}
	}
	return switches * s.Jobs / part.Jobs
}

// predictTicks returns the handshakes, the checks of idle connections and the idle ticks of the hosts
// with that role.
func (s Spec) predictTicks(r role, nodes int) cost.Breakdown {
	return cost.Breakdown{
		Handshake: s.holding().Handshake.Times(s.clients(r) * nodes),
		Ping:      check.Times(s.sumChecks(r, nodes, s.checksUnderOnce)),
		Acquire:   s.findRecord().Times(s.idleTicks(r) * nodes),
	}
}

// findRecord returns the commands on one node with which a host finds that its period is done. A Go
// program also reads the attempt, which has the same cost as the record.
func (s Spec) findRecord() cost.Count {
	if s.ShortLived {
		return readRecord
	}
	return readRecord.Times(2)
}

// predictHolder returns the commands of host 0 under once.
func (s Spec) predictHolder(nodes int) cost.Breakdown {
	lock := s.holding()

	b := s.predictTicks(holder, nodes)
	b.Acquire = b.Acquire.Plus(lock.Acquire.Plus(recordRun).Times(s.Jobs * nodes))
	b.Extend = lock.Extend.Times(s.Jobs * nodes)
	b.Release = lock.Release.Times(s.Jobs * nodes)
	b.Read = lock.Read.Times(s.Jobs * nodes)

	series := s.periods() // the jobs of a period run in step, so one client switches tracking for all of them
	if s.ShortLived {
		series = s.Jobs
	}
	b.Tracking = lock.Tracking.Times(series * nodes)
	return b
}

// predictContenders returns the commands of all other hosts under once.
func (s Spec) predictContenders(nodes int) cost.Breakdown {
	lock := s.oneJob().Predict(nodes).Contenders
	connections := nodes * s.OtherHosts()
	early, _ := s.ticks(contender)
	attempts := len(early) * s.Jobs

	b := s.predictTicks(contender, nodes)
	b.Acquire = b.Acquire.Plus(lock.Acquire.Plus(readAbsent.Times(connections)).Times(attempts))
	b.Release = lock.Release.Times(attempts)
	if !s.Wait {
		return b
	}

	// A waiter looks for the record while it waits, and finds it when it has the lock.
	reads := readAbsent.Times(len(s.recordReads(s.Job(0)))).Plus(s.findRecord())
	b.Wait = lock.Wait.Plus(reads.Times(connections)).Times(s.Jobs)

	b.Acquire = b.Acquire.Minus(s.omittedAttempts(nodes))

	subscriptions, checks := s.subscriptions(nodes)
	b.Handshake = b.Handshake.Plus(subscription.Times(subscriptions))
	b.Ping = b.Ping.Plus(check.Times(checks))
	return b
}

// wait returns how long a contender waits for a job.
func (s Spec) wait() time.Duration { return s.Job(0).End - s.Job(0).Arrival }

// omittedAttempts returns the commands that waiters under once save by starting in the lock's queue.
// A client that has passed the lock to another waiter does so for twice the length of its last wait.
func (s Spec) omittedAttempts(nodes int) cost.Count {
	if pause := s.Period - s.wait(); s.ShortLived || pause >= 2*s.wait() {
		return cost.Count{}
	}

	attempt := s.oneJob()
	attempt.Hosts = 2
	attempt.Wait = false
	omitted := (s.OtherHosts() - 1) * (s.Jobs - s.PerPeriod) // not the last waiter, or the first period
	return attempt.Predict(nodes).Contenders.Locking().Times(omitted)
}

// subscriptions returns how often the hosts that wait under once subscribe, and how often they check
// a subscription with a PING.
func (s Spec) subscriptions(nodes int) (subscriptions, checks int) {
	waits := s.periods() * s.queueNodes(nodes) // the waiters of one client share a node's subscription
	if s.ShortLived {
		waits = s.Jobs
	}

	checks = waits * s.sumOverWaiters(cost.Waiter.SubscriptionPings)

	if !s.ShortLived && s.Period-s.Duration < subscriptionIdle {
		return s.queueNodes(nodes) * s.OtherHosts(), checks
	}
	return waits * s.OtherHosts(), checks
}
