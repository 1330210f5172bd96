package plancheck

import (
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// The values of [check.Finding.Check] that only our client has.
const (
	CheckSkip      = "skip"
	CheckHygiene   = "hygiene"
	CheckRate      = "grant rate"
	CheckLoss      = "loss"
	CheckLook      = "look"
	CheckResult    = "result"
	CheckDuration  = "duration"
	CheckUpkeep    = "upkeep"
	CheckConfirm   = "confirmation"
	CheckGrace     = "grace"
	CheckIdle      = "idle"
	CheckOrder     = "order"
	CheckDeadline  = "deadline"
	CheckCost      = "cost"
	CheckYoungVote = "young vote"
	CheckBareGrant = "bare grant"
	CheckResume    = "resumption"
	CheckTicket    = "ticket"
	CheckSet       = "lock set"
	CheckDeadlock  = "deadlock"
	CheckLeak      = "leak"
)

var descriptions = map[string]string{
	check.CheckOverlap:  "two clients held the same lock",
	check.CheckStore:    "the protected store lost an update",
	check.CheckLiveness: "a free lock was not granted in time",
	CheckSkip:           "a free lock was reported as held",
	CheckHygiene:        "a key or goroutine was not cleaned up correctly",
	CheckRate:           "a faulty minority reduced throughput too much",
	CheckLoss:           "a lock's expiry or loss was handled incorrectly",
	CheckLook:           "an expired lock was reported as held",
	CheckResult:         "a call returned the wrong result",
	CheckDuration:       "a call exceeded its time limit",
	CheckUpkeep:         "a lock was not renewed or repaired correctly",
	CheckConfirm:        "a holder ignored the restart of a node or the loss of its key",
	CheckGrace:          "a waiter got the lock too soon after an outage",
	check.CheckFence:    "fencing tokens were out of order",
	CheckIdle:           "a waiter ignored a free lock",
	CheckOrder:          "a queued waiter was overtaken too often",
	CheckDeadline:       "a lock's validity outlasted its keys",
	CheckCost:           "a node received too many commands per grant",
	CheckYoungVote:      "a recently restarted node's vote was counted",
	CheckBareGrant:      "a lock with a bare quorum was granted too early",
	CheckResume:         "grants did not resume in time after a restart",
	CheckTicket:         "a lock transfer was handled incorrectly",
	CheckSet:            "a lock set was only partly held",
	CheckDeadlock:       "a call was still blocked after the faults",
	CheckLeak:           "a key was not deleted in time",
}

// Describe returns what a finding of the named check means, as a short clause such as "two
// clients held the same lock".
func Describe(name string) string {
	if text, ok := descriptions[name]; ok {
		return text
	}
	return "the " + name + " check failed"
}

// displayed returns the text to show for the Text field of an event or a revival. The stored values
// cannot be reworded, because programs match on them.
func displayed(text string) string {
	switch text {
	case history.AHeal:
		return "a repair"
	case history.RevivedAfterExpiry:
		return "was held again after it had expired"
	default:
		return text
	}
}
