// Package plancheck checks the history of a plan against everything that our client promises,
// including its errors, its timing and its keys on the nodes. Every check is a pure function of the
// history. The checks that apply to any lock are in package [check].
//
// [Judge] runs the checks of both packages and returns a verdict. Whether a finding is a violation
// depends on whether the plan keeps the assumptions A0 to A5 in docs/guarantees.md. That follows
// from the faults that the plan injects, never from the results of the run, which would be circular.
//
// # Checks
//
// The comment of each check states its limits and exemptions. Many checks need simulated time,
// or a feature that the workload does not use. Report.Checks lists them as skipped, with the
// reason.
//
//   - Mutual exclusion: [check.Index.Overlaps], [Checker.RevivedLocks], [check.Index.Store],
//     [Checker.Deadlines] and [Checker.YoungVotes].
//   - The loss guard: with N nodes and a quorum of Q, a grant needs N - Q + 2 nodes, or a quorum
//     that kept the key for Header.MinDelay. Only Judge runs this check.
//   - Fencing tokens: [check.Index.Fences].
//   - Results of calls: [Checker.Looks], [Checker.FalseResults], [Checker.FalseLosses],
//     [Checker.Outages] and [Checker.Skip].
//   - Errors at a deadline: an acquisition that runs out of time reports an outage that its client
//     knows of. After six NodeTimeouts on a healthy quorum its error has a class, which is not "split"
//     if the lock was held throughout. Only Judge runs this check.
//   - Progress: [Checker.Liveness], [Checker.Resume], [Checker.Durations] and [GrantRate].
//     Selected plans check that a failed minority costs at most 20% of the throughput; see [MaxCost].
//   - Keep-alive and repair: [Checker.Losses], [Checker.Renewals], [Checker.Upkeeps], [Checker.Heals],
//     [Checker.Confirmations] and [Checker.Absences].
//   - Waiting: [Checker.Idle], [Checker.Order], [Checker.Graces] and [Checker.Costs].
//   - Cleanup: [Checker.Hygiene], [Checker.Undone], [Checker.Prolonged] and [Checker.Leaks].
//   - Transfers and lock sets: [Checker.Tickets], [Checker.Sets] and [Checker.Deadlocks].
//   - Enough activity for a conclusive run: [check.Index.Honesty], with the counts of our features.
//
// # Limits
//
// The checks read their limits from the [history.Header]:
//
//   - Bound, the allowance for retries, is two RetryMax plus eight NodeTimeouts, tripled in real
//     time, plus the workload's longest hold and pauses.
//   - Clean, the time to delete the keys of a failed attempt, is NodeTimeout plus 1 s. It is
//     doubled in real time, and 2.5 s longer on the wire backend to allow for reconnects.
//   - MaxWait, the deadlock limit, is the longest TTL and hold time for each worker, plus the
//     guards and their drift, plus 4 s times the plan's Slowdown factor.
//   - MaxCost is 2.2 commands per node and grant in the contention plan "crowd", plus 1/N for the
//     node that stores the wait queue.
//   - Quick, the condition for reporting a false outage, means that only faults lose, duplicate or
//     hold back messages, that a round trip takes at most 0.9 of the shortest NodeTimeout, and that
//     the shortest TTL exceeds six round trips. On the sim backend, whose connections have only one
//     batch in flight, the factor is 0.45.
//
// [Checker.Order] counts turns. A turn is a grant and its handoffs within the same client. After a
// waiter's first NodeTimeout, another client may take two turns before the waiter, plus one turn
// for each earlier caller of the waiter's own client that gets the lock. During the whole wait, the
// other client may get 18 grants. If some callers do not queue, turns are not limited, and 18 more
// grants are allowed. In the first 500 ms of a turn, the grants after the ninth are not counted, up
// to one handoff for each caller that was waiting at the turn's first release.
//
// Recovery has no time bound on a lossy network, so a run suspends the plan's random message loss,
// duplication and late delivery when its faults end.
//
// # Stalls
//
// Header.Noise is the longest time for which a real-time run was not scheduled. After a stall of a
// NodeTimeout or more, a run is inconclusive if it has only timing findings:
//
//   - findings of the liveness, deadlock, grant rate, skip and duration checks;
//   - keys that were rolled back late;
//   - an extension that was recorded late by at most the stall plus NodeTimeout;
//   - no damage in a plan that breaks an assumption.
//
// After a stall of 500 ms or more, a run without findings is inconclusive too. Any other finding is
// a violation regardless of stalls.
package plancheck
