package workload

import (
	"time"

	"github.com/quorumlock/redlock/internal/jobs/period"
	"github.com/quorumlock/redlock/internal/tools/cost"
)

// A Spec is a [cost.Workload] with the calls that its hosts make on timers. All timers start
// together. Host 0 runs every job.
type Spec struct {
	cost.Workload

	// Tick is the interval at which each host calls package once for each job, or 0 for plain locks.
	// With a Tick, PerPeriod jobs start at the beginning of every Period, Jobs is the number of runs
	// in all periods, and every run is contended unless there is only one host.
	Tick      time.Duration
	Period    time.Duration
	PerPeriod int

	// Ping is the interval at which each host calls Client.Ping, or 0. It excludes ShortLived.
	Ping time.Duration
}

// A role is the part that a host plays in each job.
type role struct {
	holds bool

	// pollEvery is the time between the polls of a waiting contender. It is set only for the node that
	// has the lock's queue.
	pollEvery time.Duration
}

var (
	holder    = role{holds: true} // host 0
	contender = role{}            // any other host
)

// firstPing is the time of each host's first call of Ping. It keeps the calls from coinciding with
// an extension, where a race would decide whether the client checks its idle connection.
const firstPing = 10 * time.Millisecond

// hosts returns the number of hosts with that role.
func (s Spec) hosts(r role) int {
	if r == holder {
		return 1
	}
	return s.OtherHosts()
}

// HasTimers reports whether the hosts tick or call Ping.
func (s Spec) HasTimers() bool { return s.Tick > 0 || s.Ping > 0 }

// Length returns how long s runs.
func (s Spec) Length() time.Duration {
	switch lastJob := s.Job(s.Jobs - 1); {
	case s.Tick > 0:
		return s.span()
	case s.Ping > 0:
		return max(s.span(), lastJob.End)
	default:
		return lastJob.End
	}
}

// span returns the time that the jobs of s take up in an endless workload. The timers run that long.
func (s Spec) span() time.Duration {
	if s.Tick > 0 {
		return time.Duration(s.periods()) * s.Period
	}
	return time.Duration(s.Jobs) * s.Interval
}

func (s Spec) periods() int { return s.Jobs / s.PerPeriod }

// pings returns how often each host calls Ping.
func (s Spec) pings() int {
	if s.Ping == 0 {
		return 0
	}
	return int((s.span()-firstPing)/s.Ping) + 1
}

// pingsBefore returns how often each host has called Ping before the given time.
func (s Spec) pingsBefore(at time.Duration) int {
	return min(int((at-firstPing+s.Ping-1)/s.Ping), s.pings())
}

// pingTime returns the time of a host's call of Ping, counting the calls from 0.
func (s Spec) pingTime(call int) time.Duration { return firstPing + time.Duration(call)*s.Ping }

// ticks returns the times of a host's ticks for one job, counted from the start of a period. The
// early ticks precede the end of the run, and the idle ticks find its record.
func (s Spec) ticks(r role) (early, idle []time.Duration) {
	run := s.Job(0)
	first := run.Start
	if r != holder {
		first = run.Arrival
	}

	// A tick just before a period would only wait for that period, in place of its first tick.
	end := s.Period - period.Length(s.Period).Skew()
	blocked := r == holder || s.Wait // the first call lasts until the end of the run

	early = []time.Duration{first}
	for at := first + s.Tick; at < end; at += s.Tick {
		if at > run.End {
			idle = append(idle, at)
		} else if !blocked {
			early = append(early, at)
		}
	}
	return early, idle
}

// idleTicks returns the number of idle ticks on the hosts with that role.
func (s Spec) idleTicks(r role) int {
	_, idle := s.ticks(r)
	return s.hosts(r) * s.Jobs * len(idle)
}

// clients returns the number of clients that connect on the hosts with that role.
func (s Spec) clients(r role) int {
	jobs := s.Jobs
	if r != holder {
		jobs = s.Contenders()
	}

	switch {
	case s.ShortLived && s.Tick > 0:
		early, idle := s.ticks(r)
		return s.hosts(r) * jobs * (len(early) + len(idle))
	case s.ShortLived:
		return s.hosts(r) * jobs
	case jobs > 0 || s.Ping > 0:
		return s.hosts(r)
	default:
		return 0
	}
}

func (s Spec) allClients() int { return s.clients(holder) + s.clients(contender) }
