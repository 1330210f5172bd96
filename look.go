package redlock

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/node"
)

// A LookResult is what [Client.Look] has found.
type LookResult struct {
	Name     string
	Need     int          // how many nodes make a quorum
	Holdings []Holding    // the values found, that of most nodes first
	Nodes    []NodeResult // what each node said: VoteForeign is a value, VoteAbsent is none
}

// A Holding is a value that nodes keep under the key of a lock.
type Holding struct {
	Owner    string   // as the holder's Options.Owner, fit to be shown; "" if another program wrote the value
	Token    string   // as Lock.Token of the holder; "" if another program wrote the value
	Value    string   // the value, or its first 256 bytes: any bytes
	Finished bool     // it is the mark of [Options.MinHold], which nobody holds
	Own      bool     // it is of a lock that this client holds, or of what an attempt of it has left
	Nodes    []string // that have it

	// Left is the time until fewer than a quorum of nodes have the value, unless it
	// is extended; if fewer have it already, until the last has lost it. Negative: it
	// has no expiry.
	Left time.Duration
}

// Holder returns the holding that a quorum of nodes has, or false. It is a lock that is
// held, one whose holder has just crashed or given up, or a mark.
func (r *LookResult) Holder() (Holding, bool) {
	if len(r.Holdings) > 0 && len(r.Holdings[0].Nodes) >= r.Need {
		return r.Holdings[0], true
	}
	return Holding{}, false
}

// Look asks all nodes what they keep under the lock's key, and changes nothing. It is
// for people and dashboards: what it says may have changed when it returns, so nothing
// that must not overlap may depend on it.
//
// It waits for all nodes to answer or time out, and before that for connections as an
// acquisition does. The error wraps
//   - ErrNoQuorum if fewer nodes than a quorum answered, as a *QuorumError;
//   - ErrInvalid if name has not 1 to MaxName bytes; nothing was sent;
//   - ErrClosed after Close or Shutdown;
//   - the context's error and cause if ctx ended first.
func (c *Client) Look(ctx context.Context, name string) (*LookResult, error) {
	if !c.valid() {
		return nil, invalidClient()
	}
	if err := c.opts.checkName(name); err != nil {
		return nil, err
	}
	f := c.fleet
	failed := &QuorumError{Op: node.OpLook.String(), Name: name, Need: f.quorum}
	switch {
	case f.errIfClosed() != nil:
		return nil, f.errIfClosed()
	case ctx.Err() != nil:
		return nil, failed.withContext(ctx)
	}
	inVain, err := f.awaitConnected(ctx, f.drainCtx, f.connectTimeout)
	if err == nil {
		failed.Nodes, err = f.look(ctx, c.opts.key(name), 0, f.nodeTimeout)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		failed.addOutage(err)
		return nil, failed.withContext(ctx)
	case err != nil:
		return nil, err
	}
	failed.Connecting = inVain
	answered := 0
	for _, n := range failed.Nodes {
		if n.Vote.Denies() {
			answered++
		}
	}
	if answered < f.quorum {
		failed.Class = ErrNoQuorum
		return nil, failed
	}
	return &LookResult{Name: name, Need: f.quorum, Holdings: c.holdings(failed.Nodes), Nodes: failed.Nodes}, nil
}

// look asks the nodes what they keep under the key, but for those that are left out, as bits,
// and returns what they said within limit. Unless limit is shorter than NodeTimeout, it also
// waits out local delay, as a round does.
func (f *fleet) look(ctx context.Context, key string, leftOut uint64, limit time.Duration) ([]NodeResult, error) {
	type answer struct {
		index int
		node.Answer
		elapsed time.Duration
	}
	cmd := &node.Command{Op: node.OpLook, Key: key}
	answers := make(chan answer, len(f.voters))
	results := make([]NodeResult, len(f.voters))
	began, asked := time.Now(), 0
	var nodeTimed uint64 // bit set of the unanswered requests that their nodes time
	for i, v := range f.voters {
		if leftOut&(1<<i) != 0 {
			results[i] = NodeResult{Node: v.name, Vote: node.VoteNotSent, Err: ErrSuspect}
			continue
		}
		results[i] = NodeResult{Node: v.name, Vote: node.VoteUnknown, Err: node.ErrTimeout, Elapsed: limit}
		asked++
		r := &request{}
		r.Request = node.Request{
			Command: cmd, Timeout: f.nodeTimeout, Index: i, Sent: began,
			To: node.ReceiverFunc(func(a node.Answer) {
				a, elapsed := checked(a), time.Since(began)
				v.observe(r, a, elapsed)
				answers <- answer{i, a, elapsed}
			}),
		}
		v.node.Send(&r.Request)
		if r.IsTimedByNode() && limit >= f.nodeTimeout {
			nodeTimed |= 1 << i
			results[i].Err = ErrOverloaded
		}
	}
	over, overtime := make(chan struct{}, 1), false
	timer := f.clock.AfterFunc(limit, func() { over <- struct{}{} })
	defer timer.Stop()
	for asked > 0 && (!overtime || nodeTimed != 0) {
		select {
		case a := <-answers:
			asked--
			nodeTimed &^= 1 << a.index
			n := NodeResult{Node: f.voters[a.index].name, Vote: a.Vote, Err: a.Err, Elapsed: a.elapsed, left: a.Left}
			if a.Vote == node.VoteForeign {
				n.setFound(foreignValue{value: a.Value, known: true})
			}
			results[a.index] = n
		case <-over:
			if overtime || nodeTimed == 0 {
				return results, nil
			}
			overtime = true
			timer.Reset(MaxLocalDelay)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-f.drainCtx.Done():
			return nil, f.errIfClosed()
		}
	}
	return results, nil
}

// holdings returns the values that nodes hold.
func (c *Client) holdings(nodes []NodeResult) []Holding {
	var all []Holding
	lefts := map[string][]time.Duration{}
	for _, n := range nodes {
		if !n.found.known {
			continue
		}
		value := n.found.value
		i := slices.IndexFunc(all, func(h Holding) bool { return h.Value == value })
		if i < 0 {
			i = len(all)
			all = append(all, c.holding(n.found))
		}
		all[i].Nodes = append(all[i].Nodes, n.Node)
		lefts[value] = append(lefts[value], n.left)
	}
	for i := range all {
		all[i].Left = timeLeft(lefts[all[i].Value], c.fleet.quorum)
	}
	slices.SortStableFunc(all, func(a, b Holding) int { return cmp.Compare(len(b.Nodes), len(a.Nodes)) })
	return all
}

// holding returns what a value says of itself.
func (c *Client) holding(found foreignValue) Holding {
	h := Holding{Value: found.value, Own: c.fleet.orphans.has(found.value)}
	if found.isOurs() {
		h.Token = found.value[:2*tokenBytes]
		h.Owner, h.Finished = strings.CutSuffix(found.owner(), node.MarkSuffix)
		if resemblesMark(h.Owner) {
			h.Owner = strings.TrimSuffix(h.Owner, " ")
		}
	}
	for _, l := range c.held() {
		h.Own = h.Own || l.Token() == h.Token && h.Token != ""
	}
	return h
}

// timeLeft returns when fewer than need of the keys with such TTLs are left, or all are
// gone if they are fewer. Negative: never.
func timeLeft(lefts []time.Duration, need int) time.Duration {
	const never = time.Duration(1<<63 - 1)
	sorted := slices.Clone(lefts)
	for i, left := range sorted {
		if left < 0 {
			sorted[i] = never
		}
	}
	slices.SortFunc(sorted, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	at := 0
	if len(sorted) >= need {
		at = need - 1
	}
	if sorted[at] == never {
		return -1
	}
	return sorted[at]
}
