package cost

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
)

// A holder watches its key from the age of lease.FirstRepair. Its requests with a watch are one GET, and
// the later extensions. They need tracking on, and every other script needs it suspended. Each switch is
// a CLIENT TRACKING command, so a lone job costs two, and the count for overlapping jobs depends on the
// order of their requests.

// IsWatched reports whether the holders watch their keys.
func (w Workload) IsWatched() bool { return !w.Untracked && w.Job(0).End > lease.FirstRepair }

// reads returns the number of GETs that start a watch on one node.
func (w Workload) reads() int {
	if !w.IsWatched() {
		return 0
	}
	return w.Jobs
}

// switches returns the number of CLIENT TRACKING commands on a connection that all holders share.
func (w Workload) switches() int {
	switch {
	case !w.IsWatched():
		return 0
	case w.Endless && w.Interval > 0:
		return 2 * w.Jobs * w.watchedGapsPerInterval()
	default:
		return 2 * w.watchedGaps()
	}
}

// MaxSwitches returns the highest number of CLIENT TRACKING commands on the holders' connection to one
// node, for any order of their requests.
func (w Workload) MaxSwitches() int { return 2 * w.Jobs * len(w.otherScripts()) }

// otherScripts returns the times of a job's scripts without a watch, counted from its start.
func (w Workload) otherScripts() (times []time.Duration) {
	if w.Fencing {
		times = append(times, 0)
	}

	// Even the shortest round trip decides a tie with the GET. The first extension is timed from the
	// acquisition's request, the GET from its reply, and each later extension from the previous reply.
	const roundTrip = time.Nanosecond
	for at := w.Every() - roundTrip; at < lease.FirstRepair; at += w.Every() + roundTrip {
		times = append(times, at)
	}
	return append(times, w.Job(0).End)
}

// nextWatch returns the time of a job's first request with a watch after the given time, if the job
// lasts that long. Both times count from the job's start.
func nextWatch(after, every time.Duration) time.Duration {
	if after < lease.FirstRepair {
		return lease.FirstRepair
	}
	return after.Truncate(every) + every
}

// watchedGaps returns how many of the gaps before the other scripts contain a request with a watch.
func (w Workload) watchedGaps() (gaps int) {
	var jobs []Job
	var scripts []time.Duration
	offsets, every := w.otherScripts(), w.Every()
	for i := range w.Jobs {
		jobs = append(jobs, w.Job(i))
		for _, offset := range offsets {
			scripts = append(scripts, jobs[i].Start+offset)
		}
	}
	slices.Sort(scripts)

	var from time.Duration
	for _, to := range scripts {
		for len(jobs) > 0 && jobs[0].End <= from {
			jobs = jobs[1:]
		}
		for _, job := range jobs {
			if job.Start >= to {
				break
			}
			if job.Start+nextWatch(from-job.Start, every) < to { // to is at most job.End, which is a script too
				gaps++
				break
			}
		}
		from = to
	}
	return gaps
}

// watchedGapsPerInterval is watchedGaps for one interval of an endless series. Each request of a job then
// occurs once per interval, in some job and always at the same phase.
func (w Workload) watchedGapsPerInterval() int {
	interval, every, end := w.Job(1).Start, w.Every(), w.Job(0).End
	phases := w.otherScripts()
	for i := range phases {
		phases[i] %= interval
	}
	slices.Sort(phases)

	watched := map[int]bool{}
	for at := lease.FirstRepair; at < end && len(watched) < len(phases); at = nextWatch(at, every) {
		next, _ := slices.BinarySearch(phases, at%interval)
		watched[next%len(phases)] = true // the last gap continues in the next interval
	}
	return len(watched)
}
