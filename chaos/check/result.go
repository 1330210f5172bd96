package check

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// Lies finds releases that returned nil although another client may have held the lock: the lock
// had expired before the first Release call, or fewer than a quorum of nodes could still have had
// its key. The second case needs Header.Watched and Header.Reliable. A node that had a lasting
// fault since the lock was requested counts as having the key, because the client may not have
// learned of the loss. These findings are violations even if an assumption is broken.
func Lies(h *history.History) Findings { return newIndex(h).lies(newIndex(h).ends()) }

func (x *index) lies(ends *ends) (wrong Findings) {
	var keys map[string][]history.Key
	if x.Watched && x.Reliable {
		keys = x.keysByToken()
	}
	for i := range x.Events {
		e := &x.Events[i]
		if e.Kind != history.Released || e.Class != history.OK || e.Called == 0 {
			continue
		}
		why, called := "", ends.firstRelease(e)
		if end, passed := ends.hasExpired(e, called, 0); passed {
			why = fmt.Sprintf("it had expired at %v", end)
		} else if b := x.BeliefOf(e); keys != nil && b != nil {
			_, expired := ends.hasExpired(e, e.At, 0)
			masked := expired && x.LossWindow > 0 && x.Class != history.OutOfModel
			if had := x.mayHave(keys[e.Token], b, history.Span{From: called, To: e.At}, masked); had < x.Quorum {
				why = fmt.Sprintf("at most %d of %d nodes could still have had its key", had, x.Nodes)
			}
		}
		if why != "" {
			wrong.add(result(e, fmt.Sprintf("released %q (token %s) at %v without an error, but %s", e.Name, short(e.Token), e.Called, why)))
		}
	}
	return wrong
}

// mayHave returns the number of nodes that had the lock's key during its release, or that had a
// fault which may have hidden the loss of the key from the client. Instantaneous faults count only
// if masked is set. The caller sets masked if the lock expired during the release, which makes a
// lost key look like an expired key, and the loss guard rules out another holder.
func (x *index) mayHave(keys []history.Key, b *history.Belief, released history.Span, masked bool) int {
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
func FalseLosses(h *history.History) Findings { return newIndex(h).falseLosses(newIndex(h).ends()) }

func (x *index) falseLosses(ends *ends) (wrong Findings) {
	if x.lacks(x.exact(), x.watched()) {
		return Findings{}
	}
	keys := sync.OnceValue(x.keysByToken)
	for i := range x.Events {
		e := &x.Events[i]
		called := ends.firstRelease(e)
		if e.Kind != history.Released || e.Class != history.IsLost || e.Called == 0 || !ends.expiresAfter(e, called) {
			continue
		}
		b := x.BeliefOf(e)
		if b == nil {
			continue
		}
		kept := map[int]bool{}
		for _, k := range keys()[e.Token] {
			lost := k.Ended == "" && k.To < e.At // the key vanished during the release
			if k.From <= b.From && k.To > called && !lost {
				kept[k.Node] = true
			}
		}
		if len(kept) >= x.Quorum {
			wrong.add(result(e, fmt.Sprintf("released %q (token %s) at %v and got ErrLost, but %d of %d nodes had its key", e.Name, short(e.Token), e.Called, len(kept), x.Nodes)))
		}
	}
	return wrong
}

// Outages finds calls that failed with "no quorum" although a quorum of nodes was healthy. It
// applies only to simulated time, since a busy machine may exceed any timeout, and only if
// Header.Quick is set and the client had no fault. A node is healthy if it had no fault during the
// call, nor for as long before it as a request can stay in flight. With the restart guard, the node
// must also be old enough to count for an acquisition or an extension. For an extension or a
// release, it must also be able to confirm the call (see index.confirming). Resume, and a call that
// could not confirm a holder, are checked only if all nodes are healthy, because the ticket or the
// holder may depend on any of them.
func Outages(h *history.History) Findings { return newIndex(h).outages() }

func (x *index) outages() (wrong Findings) {
	if x.lacks(x.exact(), x.quick()) {
		return Findings{}
	}
	connecting := x.Clean - x.Timeout - time.Second // the time to reconnect, if any
	healthyNodes := x.healthyNodes(max(2*x.Timeout, connecting) + time.Millisecond)
	keys := sync.OnceValue(x.keysByToken)
	for i := range x.Events {
		e := &x.Events[i]
		if e.Class != history.NoQuorum {
			continue
		}
		called, what := history.Span{From: e.Called, To: e.At}, string(e.Kind)
		c := x.CallOf(e)
		if c != nil {
			called.From, what = c.From, "requested"
		}
		nodes := healthyNodes(e.Client, called)
		switch {
		case c != nil:
			nodes = x.oldEnough(nodes, called, x.MinUptime)
		case e.Kind == history.Extended:
			nodes = x.oldEnough(nodes, called, x.minUptimeToExtend())
		}
		if c == nil && len(nodes) >= x.Quorum && len(nodes) < x.Nodes {
			nodes = x.confirming(e, nodes, keys()[e.Token], healthyNodes)
		}
		if len(nodes) < x.Quorum || (c != nil && c.Ticket != "" || e.Holder != "") && len(nodes) < x.Nodes {
			continue
		}
		f := result(e, fmt.Sprintf("%s %q and got ErrNoQuorum, from %v to %v, although %d of %d nodes were healthy", what, e.Name, called.From, e.At, len(nodes), x.Nodes))
		f.From = called.From
		wrong.add(f)
	}
	return wrong
}

// confirming returns the nodes that can confirm an extension or a release: they had the lock's key
// at the start of the call and, for an extension, at its end. A node without the key also confirms
// a release, unless it had a fault since the lock was requested, in which case the key may still be
// in flight.
func (x *index) confirming(e *history.Event, nodes []int, keys []history.Key, healthyNodes func(client int, s history.Span) []int) (able []int) {
	var always []int
	if b := x.BeliefOf(e); e.Kind == history.Released && b != nil {
		always = healthyNodes(e.Client, history.Span{From: b.Asked, To: e.At})
	}
	for _, node := range nodes {
		had := func(at time.Duration) bool {
			return slices.ContainsFunc(keys, func(k history.Key) bool { return k.Node == node && k.Meets(history.Span{From: at, To: at}) })
		}
		if slices.Contains(always, node) || had(e.Called) && (e.Kind == history.Released || had(e.At)) {
			able = append(able, node)
		}
	}
	return able
}

// result returns a finding about the result of a call.
func result(e *history.Event, text string) Finding {
	f := Finding{Check: CheckResult, Name: e.Name, From: e.Called, To: e.At, Clients: []int{e.Client}, Text: history.Owner(e.Client) + " " + text}
	if e.Token != "" {
		f.Tokens = []string{e.Token}
	}
	return f
}
