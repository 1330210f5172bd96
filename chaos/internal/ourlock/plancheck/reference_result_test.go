package plancheck_test

import (
	"cmp"
	"slices"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
)

// This file holds the reference implementations of Looks, FalseResults, Outages and Durations.

// hasExpired returns the expiry of e's lock, and reports whether the lock's remaining validity at
// the given time was certainly below the duration left.
func (h reference) hasExpired(e history.Event, at, left time.Duration) (end time.Duration, ok bool) {
	first, latest := -1, time.Duration(0)
	for i, o := range h.Events {
		if o.Kind == history.Holds && o.Client == e.Client && o.Token == e.Token {
			if first < 0 {
				first = i
			}
			latest = max(latest, o.Until)
		}
	}
	if first < 0 || at <= latest-left+100*time.Microsecond {
		return 0, false
	}
	ended := false
	for _, o := range h.Events[first:] {
		switch {
		case o.Client != e.Client:
		case o.Kind == history.Crash && !ended:
			return 0, false // the crash may have hidden an extension
		case o.Kind == history.Crash:
			return latest, !h.extendedSince(e, first, at)
		case o.Token == e.Token && (o.Kind == history.Release || o.Kind == history.Lost):
			ended = true
		}
	}
	return latest, !h.extendedSince(e, first, at)
}

func (h reference) extendedSince(e history.Event, first int, at time.Duration) bool {
	return slices.ContainsFunc(h.Events[first:], func(o history.Event) bool {
		return o.Kind == history.Extended && o.Class == history.OK && o.Client == e.Client && o.Token == e.Token && o.At >= at
	})
}

func (h reference) looks() (all []string) {
	for _, e := range h.Events {
		if (e.Kind == history.Read || e.Kind == history.Write) && e.Looked > 0 {
			if end, over := h.hasExpired(e, e.Looked, h.Margin); over {
				all = append(all, found(e.Name, min(end, e.Looked), e.Looked))
			}
		}
	}
	return all
}

func (h reference) falseResults() (all []string) {
	holdIntervals, _ := h.holdIntervals()
	for _, e := range h.Events {
		if e.Kind != history.Released || e.Class != history.OK || e.Called == 0 {
			continue
		}
		first := e.Called // the earliest Release call for the lock
		for _, o := range h.Events {
			if o.Kind == history.Released && o.Called > 0 && o.Client == e.Client && o.Token == e.Token {
				first = min(first, o.Called)
			}
		}
		if _, over := h.hasExpired(e, first, 0); over {
			all = append(all, found(e.Name, e.Called, e.At))
			continue
		}
		asked := time.Duration(-1)
		for _, b := range holdIntervals {
			if b.client == e.Client && b.token == e.Token && b.from <= e.At {
				asked = b.asked
			}
		}
		if !h.Watched || !h.Reliable || asked < 0 {
			continue
		}
		had := map[int]bool{}
		for node := 1; node <= h.Nodes; node++ {
			had[node] = h.had(node, e.Name, e.Token, first, e.At)
			for _, f := range h.faults() {
				if f.node == node && f.to > f.from && f.from <= e.At && f.to >= asked-h.Timeout {
					had[node] = true
				}
			}
		}
		count := 0
		for _, yes := range had {
			if yes {
				count++
			}
		}
		if count < h.Quorum {
			all = append(all, found(e.Name, e.Called, e.At))
		}
	}
	return all
}

// had reports whether the node had the token's key at any time between from and to.
func (h reference) had(node int, name, token string, from, to time.Duration) bool {
	for i, e := range h.Events {
		if e.Kind != history.Kept || e.Node != node || e.Name != name || e.Token != token {
			continue
		}
		until := max(e.Until, e.At)
		if e.Until == 0 {
			until = h.end()
		}
		for _, later := range h.Events[i+1:] {
			if later.Node == node && later.Name == name && (later.Kind == history.Kept || later.Kind == history.Deleted && later.Token == token) {
				until = min(until, later.At)
				break
			}
		}
		if e.At <= to && until >= from {
			return true
		}
	}
	return false
}

// stopped reports whether the client had a fault between from and to.
func (h reference) stopped(client int, from, to time.Duration) bool {
	return slices.ContainsFunc(h.faults(), func(f faultSpan) bool {
		return f.node == 0 && f.client == client && f.from <= to && f.to >= from
	})
}

// called returns the start time of the call whose result is e.
func (h reference) called(e history.Event) time.Duration {
	for _, c := range h.calls() {
		if c.number == e.Call && c.client == e.Client {
			return c.begin
		}
	}
	return e.Called
}

// isHealthy reports whether the node, the client and the link between them were free of faults
// between from and to.
func (h reference) isHealthy(node, client int, from, to time.Duration) bool {
	return !slices.ContainsFunc(h.faults(), func(f faultSpan) bool {
		return (f.node == 0 || f.node == node) && (f.client == 0 || f.client == client) && f.from <= to && f.to >= from
	})
}

func (h reference) outages() (all []string) {
	holdIntervals, _ := h.holdIntervals()
	for _, e := range h.Events {
		if e.Class != history.NoQuorum || !h.Quick {
			continue
		}
		if (e.Text == history.NoEvidence || e.Text == history.KnownOutage) && e.At-h.called(e) < 6*h.Timeout {
			continue
		}
		held, wasHeld := lastHold(holdIntervals, e)
		from, before := h.called(e), max(2*h.Timeout, h.Clean-h.Timeout-time.Second)+time.Millisecond
		lateVoters := h.lateVoters(e, holdIntervals)
		spared, able := 0, 0
		for node := 1; node <= h.Nodes; node++ {
			if !h.isHealthy(node, e.Client, from-before, e.At) {
				continue
			}
			spared++
			had := func(at time.Duration) bool { return h.had(node, e.Name, e.Token, at, at) }
			healthyUntil := func(to time.Duration) bool { return h.isHealthy(node, e.Client, held.asked-before, to) }
			answered := healthyUntil(e.At) || healthyUntil(held.from+h.Timeout) && h.hadThroughout(node, held)
			switch {
			case e.Kind == history.Failed && (lateVoters == nil || lateVoters[node]),
				e.Kind == history.Extended && had(e.Called) && had(e.At),
				e.Kind == history.Released && wasHeld && (had(e.Called) || answered):
				able++
			}
		}
		isRelease := e.Kind == history.Released && wasHeld
		if spared == h.Nodes && !isRelease || able >= h.Quorum && e.Holder == "" {
			all = append(all, found(e.Name, from, e.At))
		}
	}
	return all
}

// lastHold returns the latest hold interval of e's client and token that had begun by then.
func lastHold(holdIntervals []holdInterval, e history.Event) (last holdInterval, ok bool) {
	for _, b := range holdIntervals {
		if b.client == e.Client && b.token == e.Token && b.from <= e.At {
			last, ok = b, true
		}
	}
	return last, ok
}

// hadThroughout reports whether the node had the key of b during all of b, without interruption.
func (h reference) hadThroughout(node int, b holdInterval) bool {
	var since time.Duration
	until := time.Duration(-1) // the current key's expiry; negative without a key
	covers := func(end time.Duration) bool { return since <= b.from && min(until, end) >= b.to }
	for _, e := range h.Events {
		isDeleted := e.Kind == history.Deleted && e.Token == b.token
		if e.Node != node || e.Name != b.name || e.Kind != history.Kept && !isDeleted {
			continue
		}
		if covers(e.At) {
			return true
		}
		if until < e.At {
			since = e.At
		}
		until = max(cmp.Or(e.Until, h.end()), e.At)
		if isDeleted || e.Token != b.token {
			until = -1
		}
	}
	return covers(until)
}

// lateVoters returns the nodes that set the key of the last attempt before the failure e, if they
// were a quorum and the attempt's validity had run out. Otherwise it returns nil.
func (h reference) lateVoters(e history.Event, holdIntervals []holdInterval) map[int]bool {
	var writes []history.Event
	for _, w := range h.Events {
		_, isHeld := lastHold(holdIntervals, w)
		if w.Kind == history.Kept && w.Client == e.Client && w.Name == e.Name && !isHeld && w.At >= h.called(e) && w.At <= e.At {
			writes = append(writes, w)
		}
	}
	if e.Kind != history.Failed || len(writes) == 0 {
		return nil
	}
	last := writes[len(writes)-1]
	writes = slices.DeleteFunc(writes, func(w history.Event) bool { return w.Token != last.Token })
	voters := map[int]bool{}
	for _, w := range writes {
		voters[w.Node] = true
	}
	ttl := h.calls()[e.Call-1].ttl
	if len(voters) < h.Quorum || e.At-last.At > 2*h.Timeout || e.At-writes[0].At <= ttl*3/4 {
		return nil
	}
	return voters
}

func (h reference) durations() (all []string) {
	judge := func(name string, client int, from, to, limit time.Duration) {
		if to-from > h.withDrift(limit)+time.Millisecond && !h.stopped(client, from, to) {
			all = append(all, found(name, from, to))
		}
	}
	connecting := func(client int, from, to time.Duration) time.Duration {
		before := from - time.Second - 2*h.Timeout
		if _, any := h.nodeFaultsUntil(before, to); any || h.stopped(client, before, to) || !h.Reliable {
			return h.Connect
		}
		return 0
	}
	for i, c := range h.calls() {
		if c.crashed {
			continue
		}
		begins := 0
		for _, e := range h.Events {
			if e.Kind != history.Begin {
				continue
			}
			if begins == i && e.Until > 0 {
				judge(c.name, c.client, min(e.Until, c.end), c.end, h.Timeout)
			}
			begins++
		}
		if c.try {
			judge(c.name, c.client, c.begin, c.end, connecting(c.client, c.begin, c.end)+8*h.Timeout+7*h.RetryMax)
		}
	}
	for _, e := range h.Events {
		switch {
		case e.Called == 0:
		case e.Kind == history.Extended:
			judge(e.Name, e.Client, e.Called, e.At, 3*(h.Timeout+connecting(e.Client, e.Called, e.At)))
		case e.Kind == history.Released:
			judge(e.Name, e.Client, e.Called, e.At, h.releaseLimit(&e)+connecting(e.Client, e.Called, e.At))
		}
	}
	return all
}

func (h reference) releaseLimit(release *history.Event) time.Duration {
	command := h.Timeout
	for _, e := range h.Events {
		if e.Kind == history.Fault && e.Fault == "no-script" && e.At <= release.At {
			command = 2 * h.Timeout
		}
	}
	sent, granted := release.Called, false
	for _, e := range h.Events {
		if e.Client != release.Client || e.Token != release.Token {
			continue
		}
		grant := e.Kind == history.Holds && !granted
		granted = granted || grant
		switch {
		case grant && e.Fence == 0:
			sent = max(sent, e.At+command)
		case grant, e.Kind == history.Extended && e.Called <= release.Called:
			sent = max(sent, e.At+2*command)
		}
	}
	sent = min(sent, release.Called+command)
	for _, c := range h.calls() {
		inFlight := c.end > release.Called || !c.granted && c.end+2*command >= release.Called
		_, metFault := h.nodeFaultsUntil(c.begin, c.end)
		isCleaning := metFault && c.end <= release.At && release.Called <= c.end+h.withDrift(2*c.ttl)
		if c.client == release.Client && c.name == release.Name && (c.begin <= sent && inFlight || isCleaning) {
			return sent + 2*command - release.Called
		}
	}
	return sent + command - release.Called
}
