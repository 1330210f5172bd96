package run

const runHelp = `Runs JOB while holding the lock NAME. Start the same command on several
hosts: one runs the job, and the others exit with status 75. They print
nothing unless standard error is a terminal, so cron sends no mail.

   export REDLOCK_NODES=redis://a:6379,redis://b:6379,redis://c:6379
   redlock run nightly /opt/settle --all

Flags go before NAME. Everything after NAME is the job, which runs without a
shell and inherits the caller's files and terminal. Its environment has
REDLOCK_NAME, REDLOCK_TOKEN and REDLOCK_TTL_MS.

The lock is extended until the job exits. If extensions keep failing, the job
and its child processes get SIGTERM, and SIGKILL after -grace, before the
lock expires. A separate guard process does this even if redlock is killed.

If a node can restart without its data, set -restart-guard to the longest TTL
on every client. A node then does not vote for that long after it starts. If
that leaves no quorum, redlock waits for up to -wait and then exits with 69.

Signals are forwarded to the job, and the lock is held until the job exits.

EXIT STATUS:
   the job's own, 128 + n if signal n ended it, or
   64   invalid flags or arguments
   69   fewer than a quorum of nodes are reachable and past -restart-guard
   70   internal error, or the guard process died and the job was killed
   71   cannot create a process
   75   the lock is held; see -held-exit
   76   the lock was lost while the job ran, and the job was stopped
   77   the nodes reject the credentials or deny a permission
   124  the job exceeded -timeout
   126  the job is not executable
   127  the job was not found

Use -result to tell these from the job's own status.

LIMITS:
   A host that starts after the job has finished runs it again. To prevent
   that, use redlock once.

   If the whole host pauses until the lock expires, the job is killed within
   0.1 s of resuming. Use -fencing to reject its writes in that interval.

   redlock may be unable to kill another user's processes, and it cannot stop
   work that the job started elsewhere, such as a database query.`

const onceHelp = `Runs JOB as redlock run does, unless it is recorded as done for the current
period. A successful run writes that record. A late run or a retry counts for
the period in which it was started, and never suppresses the next one.

   export REDLOCK_NODES=redis://a:6379,redis://b:6379,redis://c:6379
   redlock once -period day -tz Europe/Berlin -wait 6h nightly /opt/settle
   redlock once -period day -tz Europe/Berlin -for 2026-06-30 nightly /opt/settle

The job's environment has REDLOCK_PERIOD (an ID such as 2026-06-30, 2026-W27
or 2026-06), REDLOCK_PERIOD_START and REDLOCK_PERIOD_END. Weeks start on
Monday. Every host needs the same -period, -tz and -offset.

With -wait, the other hosts wait for the result, and one of them takes over
if the job fails or its host crashes. If the holder is not running the same
period, once waits for it even without -wait, for up to the length of the
period.

Without -period, -keep skips the job for a fixed duration after the start of
a successful run, so a late run can suppress the next scheduled one.

To run a job again, remove its record: redlock unlock 'NAME#done:ID' for
-period, or redlock unlock 'NAME#done' for -keep.

EXIT STATUS:
   0    the job succeeded, here or in a recorded run; -keep with -keep-failed
        and without -period also exits 0 for a recorded failure
   65   the job is recorded as failed; see -keep-failed
   73   the job succeeded but could not be recorded, so it may run again
   75   the lock is held; see -held-exit

The other statuses are those of redlock run.

LIMITS:
   One reachable copy of a record is enough. The job runs again if every node
   that has the record loses it or is unreachable, or if redlock is killed
   between the end of the job and writing the record. If a second run does
   harm, also store REDLOCK_PERIOD in the job's own transaction.

   -restart-guard protects the lock, but not the records.`
