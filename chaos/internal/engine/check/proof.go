package check

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// provenKeys returns the keys of b that its holder can rely on at the given time, sorted by their start.
//
// A second node can lose the key while a repair is in flight, and a rival can run meanwhile. By the rule
// Confirm, a repaired key therefore counts as missing until the holder has found a quorum of other keys.
// provenKeys omits a repaired key only if no such quorum has been reachable since the repair.
func (x *index) provenKeys(b *history.Belief, at time.Duration) (proven []history.Key) {
	for _, k := range x.keysByToken()[b.Token] {
		isProvenIn := func(s history.Span) bool { return s.To <= at && x.hasQuorumFor(b, &k, proven, s) }
		if !x.Tracks || !x.isRepaired(b, &k) || slices.ContainsFunc(x.proofPeriods(b, &k), isProvenIn) {
			proven = append(proven, k)
		}
	}
	return proven
}

func (x *index) isRepaired(b *history.Belief, k *history.Key) bool {
	if x.Backend == "wire" { // it does not record which command has set a key
		return k.From > b.From
	}
	return slices.ContainsFunc(x.Events, func(e history.Event) bool {
		return e.At == k.From && e.Kind == history.Kept && e.Node == k.Node && e.Token == k.Token && e.Text == history.AHeal
	})
}

// proofPeriods returns the periods in which the holder of the repaired key k must confirm its lock: after
// the repair, and after each later fault. A lock that is younger than trackAfter puts that off.
func (x *index) proofPeriods(b *history.Belief, k *history.Key) []history.Span {
	first := max(k.From, b.From+trackAfter)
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
func (x *index) hasQuorumFor(b *history.Belief, k *history.Key, others []history.Key, s history.Span) bool {
	healthy := x.healthyNodes(0)(b.Client, s)
	if !x.Quick || !slices.Contains(healthy, k.Node) {
		return false
	}

	count := 0
	for _, other := range others {
		if other.Node != k.Node && other.To >= s.To && slices.Contains(healthy, other.Node) {
			count++
		}
	}
	return count >= x.Quorum
}
