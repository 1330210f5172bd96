package idlejobs

import (
	"fmt"
	"maps"
	"slices"
)

// Check returns the violations in a history. While a quorum of nodes is up, each of these is a
// violation:
//
//   - a job did not run exactly once;
//   - a call failed with ErrNoQuorum or another error.
func Check(h *History) (wrong []string) {
	type key struct{ group, job string }
	jobs := map[key][]*Call{}
	for i := range h.Calls {
		c := &h.Calls[i]
		hadQuorum := h.healthy(c)
		if (c.Outcome == NoQuorum || c.Outcome == Failed) && hadQuorum {
			wrong = append(wrong, fmt.Sprintf("%s, %s, server %d: %s failed although a quorum of nodes was up: %s", c.Group, c.Job, c.Server, c.Op, c.Err))
		}
		if c.Op != "job" {
			continue
		}
		if !hadQuorum {
			continue // the lock guarantees nothing without a quorum
		}
		k := key{c.Group, c.Job}
		jobs[k] = append(jobs[k], c)
	}
	keys := slices.SortedFunc(maps.Keys(jobs), func(a, b key) int {
		return slices.Compare([]string{a.group, a.job}, []string{b.group, b.job})
	})
	for _, k := range keys {
		calls := jobs[k]
		if len(calls) < h.Servers {
			continue // some of the job's calls had no quorum
		}
		ran := 0
		for _, c := range calls {
			if c.Outcome == Ran {
				ran++
			}
		}
		if ran != 1 {
			wrong = append(wrong, fmt.Sprintf("%s, %s: ran %d times, want once", k.group, k.job, ran))
		}
		if len(calls) > h.Servers {
			wrong = append(wrong, fmt.Sprintf("%s, %s: %d calls from %d servers", k.group, k.job, len(calls), h.Servers))
		}
	}
	return wrong
}

// RanTwice reports whether more than one server started the same job. Unlike a failed call,
// this is a safety violation, which counts even if the machine stalled.
func RanTwice(h *History) bool {
	started := map[[2]string]bool{}
	for _, c := range h.Calls {
		if c.Op != "job" || c.Outcome != Ran && c.Begun == 0 {
			continue
		}
		job := [2]string{c.Group, c.Job}
		if started[job] {
			return true
		}
		started[job] = true
	}
	return false
}

// Jobs returns the number of distinct jobs in the history.
func Jobs(h *History) int {
	jobs := map[[2]string]bool{}
	for _, c := range h.Calls {
		if c.Op == "job" {
			jobs[[2]string{c.Group, c.Job}] = true
		}
	}
	return len(jobs)
}

// Floors lists the minimum activity counts that a run of the given number of jobs did not reach. If
// the list is not empty, a history without violations is inconclusive.
func Floors(h *History, jobs int) (missing []string) {
	calls := map[string]int{}
	for _, c := range h.Calls {
		calls[c.Op]++
	}
	for _, f := range []struct {
		what      string
		got, want int
	}{
		{"jobs", Jobs(h), jobs},
		{"job calls", calls["job"], jobs * h.Servers},
		{"idle connections closed by servers", h.Closed, jobs / 2},
		{"idle connections dropped by proxies", h.Forgotten, jobs / 2},
		{"restarts while idle", h.Restarts, jobs / 20},
		{"idle periods with all nodes down", h.Blackouts, jobs / 40},
		{"jobs with a minority down", h.Short, jobs / 40},
		{"extensions after an idle period", calls["extend"], jobs / 20},
		{"releases after an idle period", calls["release"], jobs / 20},
	} {
		if f.got < f.want {
			missing = append(missing, fmt.Sprintf("too few %s (%d, need %d)", f.what, f.got, f.want))
		}
	}
	return missing
}
