package plancheck

import (
	"fmt"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// FalseResults finds releases that returned nil although another client may have held the lock: the lock
// had expired before the first Release call, or fewer than a quorum of nodes could still have had
// its key. The second case needs Header.Watched and Header.Reliable. A node that had a lasting
// fault since the lock was requested counts as having the key, because the client may not have
// learned of the loss. These findings are violations even if an assumption is broken.
func (x *Checker) FalseResults() (wrong check.Findings) {
	var keys map[string][]history.Key
	if x.Watched && x.Reliable {
		keys = x.keysByToken()
	}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Released || e.Class != history.OK || e.Called == 0 {
			continue
		}
		why, called := "", x.ends().firstRelease(e)
		if end, passed := x.ends().hasExpired(e, called, 0); passed {
			why = fmt.Sprintf("it had expired at %v", end)
		} else if b := x.HoldIntervalOf(e); keys != nil && b != nil {
			_, expired := x.ends().hasExpired(e, e.At, 0)
			masked := expired && x.LossWindow > 0 && x.Class != history.OutOfModel
			if had := x.mayHave(keys[e.Token], b, history.Span{From: called, To: e.At}, masked); had < x.Quorum {
				why = fmt.Sprintf("at most %d of %d nodes could still have had its key", had, x.Nodes)
			}
		}
		if why != "" {
			wrong.Add(result(e, fmt.Sprintf("released %q (token %s) at %v without an error, but %s", e.Name, check.ShortToken(e.Token), e.Called, why)))
		}
	}
	return wrong
}

// mayHave returns the number of nodes that had the lock's key during its release, or that had a
// fault which may have hidden the loss of the key from the client. Instantaneous faults count only
// if masked is set. The caller sets masked if the lock expired during the release, which makes a
// lost key look like an expired key, and the loss guard rules out another holder.
func (x *Checker) mayHave(keys []history.Key, b *history.HoldInterval, released history.Span, masked bool) int {
	since := history.Span{From: b.Asked - x.Timeout, To: released.To}
	nodes := map[int]bool{}
	for _, k := range keys {
		if k.Meets(released) {
			nodes[k.Node] = true
		}
	}
	for i := range x.Faults {
		if f := &x.Faults[i]; f.Node != 0 && (f.To > f.From || masked) && f.Meets(since) {
			nodes[f.Node] = true
		}
	}
	return len(nodes)
}

// FalseLosses finds releases that wrongly reported a lost lock: it had not expired at the first
// release, and a quorum of nodes had kept its key since the grant. The check needs simulated time
// and Header.Watched.
func (x *Checker) FalseLosses() (wrong check.Findings) {
	if x.lacks(x.exact(), x.watched()) {
		return check.Findings{}
	}
	for i := range x.Events {
		e := &x.Events[i]
		called := x.ends().firstRelease(e)
		if e.Kind != history.Released || e.Class != history.IsLost || e.Called == 0 || !x.ends().expiresAfter(e, called) {
			continue
		}
		b := x.HoldIntervalOf(e)
		if b == nil {
			continue
		}
		kept := map[int]bool{}
		for _, k := range x.keysByToken()[e.Token] {
			lost := k.Ended == "" && k.To < e.At // the key vanished during the release
			if k.From <= b.From && k.To > called && !lost {
				kept[k.Node] = true
			}
		}
		if len(kept) >= x.Quorum {
			wrong.Add(result(e, fmt.Sprintf("released %q (token %s) at %v and got ErrLost, but %d of %d nodes had its key", e.Name, check.ShortToken(e.Token), e.Called, len(kept), x.Nodes)))
		}
	}
	return wrong
}

// result returns a finding about the result of a call.
func result(e *history.Event, text string) check.Finding {
	f := check.Finding{Check: CheckResult, Name: e.Name, From: e.Called, To: e.At, Clients: []int{e.Client}, Text: history.Owner(e.Client) + " " + text}
	if e.Token != "" {
		f.Tokens = []string{e.Token}
	}
	return f
}
