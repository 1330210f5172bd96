package redlocktest

import (
	"testing"

	"github.com/quorumlock/redlock/node"
)

// Conform tests that a [node.Node] implementation follows the contract of package node. Each
// rule runs as a subtest, with a new node from open.
//
// open must return a node that is ready or will be soon, and should register any cleanup with t.
// Conform may have closed the node before the cleanup runs. The nodes may share a server: each
// subtest uses new keys, which expire within a minute. Only the fencing counters remain, under
// names that begin with redlocktest:fences.
//
// Conform runs in real time, with TTLs of a few hundred milliseconds. It checks strictly that
// nothing happens too early, with a 1% tolerance for clock drift. It allows several seconds for
// an expected event, so that a busy machine does not cause failures.
//
// A node may answer OpLook, OpMark, OpQueue and OpSwap with [node.ErrUnsupported], and need not
// issue fencing tokens. The corresponding subtests are then skipped, with a message that names
// the unavailable feature. If the node has Hang() and Resume() methods that make its server
// unresponsive, like those of [Node], Conform also tests its behavior during a hang.
func Conform(t *testing.T, open func(t *testing.T) node.Node) {
	for _, r := range rules() {
		t.Run(r.says, func(t *testing.T) { r.check(newSubject(t, open(t))) })
	}
}

// A rule is one requirement of the contract and its test.
type rule struct {
	says  string
	check func(s *subject)
}

func rules() []rule {
	return []rule{
		{"acquire creates a key that is free", acquireCreates},
		{"acquire leaves a key that is taken as it is", acquireLeavesTaken},
		{"a key expires after its TTL and not before", keyExpires},
		{"heal does as acquire does", healAcquires},
		{"extend prolongs a key that holds our value", extendProlongs},
		{"extend never shortens", extendNeverShortens},
		{"extend never creates", extendNeverCreates},
		{"extend leaves a key of another as it is", extendLeavesForeign},
		{"release deletes a key that holds our value", releaseDeletes},
		{"release leaves a key of another as it is", releaseLeavesForeign},
		{"extend and release compare the whole value", wholeValueCompared},
		{"a key is any bytes", keyIsAnyBytes},
		{"a value is kept whole", valueKeptWhole},
		{"mark replaces a key that holds our value, for its TTL", markReplaces},
		{"look tells the value and how long it lives, and changes nothing", lookTells},
		{"acquire and heal give the next number, or more if asked to", numbersGrow},
		{"the counters of fences do not depend on each other", countersAreApart},
		{"a refused acquire gives no number", refusalsGiveNone},
		{"number numbers only a key that holds our value", numberAsksForKey},
		{"extend raises the counter and gives no number", extendRaises},
		{"raise never lowers the counter", raiseRaises},
		{"swap replaces the old value or nothing", swapReplaces},
		{"swap gives numbers as acquire does", swapNumbers},
		{"swap with MustExist sets only a key that holds the old value", replaceNeedsOld},
		{"swap with MustExist issues fencing tokens", replaceNumbers},
		{"an unknown operation is an error and changes nothing", unknownOperation},

		{"queue gives a key that is free at once", queueGivesFree},
		{"queue waits in order, and release with pass hands the key on", queueKeepsOrder},
		{"a value that waits is passed over after its release", queueLeft},
		{"asking again keeps the place and finds a key that came meanwhile", queueAgain},
		{"queue with first waits before all others", queueFirst},
		{"a request that waits holds up no other", queueHoldsUpNone},
		{"a request that waits is answered when its time is over", queueEnds},
		{"release without pass hands nothing on, the next queue does", queueRepairs},
		{"close answers a request that waits", queueCloses},

		{"the name is stable and shows no password", nameIsStable},
		{"connect returns when the node is ready", connectReturns},
		{"requests of one key are carried out in order", requestsInOrder},
		{"each of many requests at once is answered", manyAnswered},
		{"an answer may lead to the next request", answersReenter},
		{"a command is left as it was", commandUnchanged},
		{"a withdrawn request is not carried out", withdrawnIsNotSent},
		{"a request is either withdrawn or carried out", withdrawnOrSent},
		{"close answers what waits and refuses what follows", closeAnswers},

		{"a silent node is answered for in time", silenceTimesOut},
		{"what is withdrawn in a silence is not carried out after it", silenceWithdrawn},
		{"close does not wait for a silent node", silenceCloses},
	}
}
