package plancheck

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// provenKeys returns the keys of b that its holder can rely on at the given time, sorted by their start.
//
// While one node lacks the key, a second node can lose it too, and a rival can run. By the rule Confirm, a key
// that a node has regained therefore counts as missing until the holder has found a quorum of other keys.
// provenKeys omits such a key only if no such quorum has been reachable since the key returned.
func (x *Checker) provenKeys(b *history.HoldInterval, at time.Duration) (proven []history.Key) {
	keys := x.keysByToken()[b.Token]
	if !x.Tracks {
		return keys
	}

	for _, k := range keys {
		isProvenIn := func(s history.Span) bool { return s.To <= at && x.hasQuorumFor(b, &k, proven, s) }
		since, isRegained := x.regainedAt(b, &k)
		if !isRegained || slices.ContainsFunc(x.proofPeriods(b, since), isProvenIn) {
			proven = append(proven, k)
		}
	}
	return proven
}

// regainedAt returns when the node of k last got the key from a repair, or had it again after denying it,
// as after loading a snapshot.
func (x *Checker) regainedAt(b *history.HoldInterval, k *history.Key) (at time.Duration, ok bool) {
	if x.Backend == "wire" { // it does not record which command has set a key
		return k.From, k.From > b.From
	}

	var hadKey, hasDenied bool
	for i := range x.Events {
		switch e := &x.Events[i]; {
		case e.At > k.From || e.Node != k.Node || e.Token != k.Token:
		case e.Kind == history.Missing:
			hasDenied = hadKey
		case e.Kind == history.Kept:
			if hasDenied || e.Text == history.AHeal {
				at, ok = e.At, true
			}
			hadKey, hasDenied = true, false
		}
	}
	return at, ok
}

// proofPeriods returns the periods in which a holder must confirm its lock: after a node has regained the
// key, and after each later fault. A lock that is younger than trackAfter puts that off.
func (x *Checker) proofPeriods(b *history.HoldInterval, regained time.Duration) []history.Span {
	first := max(regained, b.From+trackAfter)
	periods := []history.Span{{From: first, To: first + confirmRounds*x.Timeout}}
	for i := range x.Faults {
		if end := x.Faults[i].To + time.Microsecond; end > first { // the nodes of one step recover nanoseconds apart
			periods = append(periods, history.Span{From: end, To: end + x.reconnectLimit()})
		}
	}
	return periods
}

// hasQuorumFor reports whether the holder could reach the node of k, and a quorum of the other keys,
// throughout s.
func (x *Checker) hasQuorumFor(b *history.HoldInterval, k *history.Key, others []history.Key, s history.Span) bool {
	healthy := x.healthyNodes(0)(b.Client, s)
	if !x.Quick || !slices.Contains(healthy, k.Node) {
		return false
	}

	count := 0
	for _, other := range others {
		if other.Node != k.Node && other.From <= s.From && other.To >= s.To && slices.Contains(healthy, other.Node) {
			count++
		}
	}
	return count >= x.Quorum
}
