package cost

import (
	"cmp"
	"math"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/lock/lease"
)

// A Workload is a series of jobs, each of which keeps its own lock alive, as Client.Do does.
// Clients use the default options, except for the fields below, and connect on first use.
type Workload struct {
	Jobs     int
	Interval time.Duration // the time between the starts of two jobs
	Duration time.Duration // how long each job runs
	TTL      time.Duration // must be long enough for the client to keep a lock alive

	// Contended is the fraction of jobs that have contenders on other hosts. If Wait is set,
	// a contender calls Acquire and releases the lock at once. Otherwise, it calls TryAcquire.
	Contended float64
	Wait      bool
	Hosts     int // hosts that try to run a contended job, including its holder; 0 means 2

	// ShortLived gives each holder and each contender a new client, as cron does. Otherwise,
	// each host has one client, and the first host holds every lock.
	ShortLived bool

	// Endless makes the jobs a part of an endless series, with earlier and later jobs that overlap
	// them. It affects only the number of CLIENT TRACKING commands.
	Endless bool

	Untracked    bool // the connections use RESP2, so holders do not watch their keys
	Fencing      bool
	RestartGuard bool
	LossGuard    time.Duration // does not change the prediction
	StopMargin   time.Duration
}

// A Job is an entry in a workload's schedule. Its times count from the start of the workload.
type Job struct {
	Start, End time.Duration // when the holder acquires and releases the lock
	Contended  bool
	Arrival    time.Duration // when the contenders arrive, if the job has any
}

// tieBreak separates events that would be simultaneous with durations such as whole seconds, so
// that no count depends on a race. Each job ends this much early, because the client schedules an
// extension after the previous reply and so normally misses an extension that is due as the job
// ends.
const tieBreak = 25 * time.Millisecond

// stagger shortens the interval, so that the requests of overlapping jobs have a definite order, which
// decides the number of CLIENT TRACKING commands. It is odd, so that its multiples cause no new ties.
const stagger = 7 * time.Microsecond

// Job returns the schedule of job i, counting from 0.
func (w Workload) Job(i int) Job {
	interval := w.Interval - min(stagger, w.Interval/10)
	if w.Interval >= idleAfter { // a tie with another job's extension would decide whether a PING is sent
		interval -= 2 * tieBreak
	}

	hold := w.Duration - min(tieBreak, w.Duration/10, w.Every()/4)
	if hold <= lease.FirstRepair && w.Duration > lease.FirstRepair { // the tie break must not remove the watch
		hold = w.Duration
	}

	start := time.Duration(i) * interval
	return Job{
		Start:     start,
		End:       start + hold,
		Contended: w.contendersAmong(i+1) > w.contendersAmong(i),
		Arrival:   start + min(100*time.Millisecond, w.Duration/4),
	}
}

// Contenders returns the number of contended jobs.
func (w Workload) Contenders() int { return w.contendersAmong(w.Jobs) }

// OtherHosts returns the number of contenders for each contended job.
func (w Workload) OtherHosts() int { return cmp.Or(w.Hosts, 2) - 1 }

func (w Workload) contendersAmong(jobs int) int { return int(math.Round(float64(jobs) * w.Contended)) }

// Terms returns the terms of each job's lock.
func (w Workload) Terms() lease.Terms {
	ttl := w.TTL.Truncate(time.Millisecond)
	drift, _ := redlock.DefaultDrift().For(ttl) // fails only for a negative TTL
	return lease.Terms{TTL: ttl, Drift: drift, Margin: cmp.Or(w.StopMargin, lease.DefaultMargin(ttl))}
}

// Every returns the interval between the extensions of a lock.
func (w Workload) Every() time.Duration { return w.Terms().Interval() }

// Extensions returns the number of extensions per job. On real servers, each round trip delays
// all later extensions, so a job with many extensions can send slightly fewer.
func (w Workload) Extensions() int { return int((w.Job(0).End - 1) / w.Every()) }
