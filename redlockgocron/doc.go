// Package redlockgocron lets several gocron v2 schedulers share their jobs.
//
// With a [Locker], the schedulers compete for each run of each job. With an [Elector], one
// scheduler runs all jobs until it stops or fails. Prefer the Locker if the schedulers' timers
// are aligned, because a change of leader can repeat or miss a period. A scheduler that has
// an Elector ignores its Lockers.
//
// gocron's interfaces cannot cancel a running job or pass it a fencing token. A job that
// loses its lock or its leadership keeps running, and may overlap a run on another scheduler.
// If a job must stop instead, schedule it without a Locker or Elector, and call
// [redlock.Client.Do] in its task, with [redlock.SkipHeld], [redlock.HoldAtLeast] and
// [redlock.WaitAtMost].
package redlockgocron
