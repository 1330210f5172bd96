// Package redlockgocron lets several gocron v2 schedulers share their jobs.
//
// To run a job once per period, call [github.com/quorumlock/redlock/once.Job.Do] in its task, as
// the package example does. That needs neither a Locker nor an Elector, and does not depend on
// when gocron starts the task. A task that waits for another scheduler's result occupies a slot of
// gocron.WithLimitConcurrentJobs.
//
// For other schedules, this package implements gocron's own interfaces. With a [Locker], the
// schedulers compete for each run of each job. With an [Elector], one scheduler runs all jobs until
// it stops or fails, and ignores its Lockers. These interfaces cannot tell which run is due, cancel
// a running job or pass it a fencing token. A job that loses its lock or its leadership keeps
// running, and may overlap a run on another scheduler.
package redlockgocron
