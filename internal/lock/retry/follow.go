package retry

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
)

const (
	// handoverTime is how long a follower allows for the next holder to take a free key.
	handoverTime = 250 * time.Millisecond

	// checkInterval is the time between a follower's quorum checks, for each additional node
	// that a check reads. The checks then cost less than the PINGs of a waiter's subscription.
	checkInterval = 90 * time.Second
)

// A Follower waits for a key to change hands, without joining its queue. A release notifies only
// the next waiter, so a Follower polls. It decides when to read which nodes, and the caller
// interprets the replies.
//
// While a quorum stores one value, a Follower polls a single node, as a waiter does. While the key
// is free, it polls a quorum, because any one node can miss an acquisition.
//
// A Follower is not safe for concurrent use.
type Follower struct {
	env     *lockkey.Env
	key     string
	policy  Policy
	timeout time.Duration // for each read

	quorum []int         // nodes that agreed on value, fastest first; nil if no quorum agreed
	value  token.Found   // zero if those nodes have no key
	expiry time.Duration // when value expires on the first of those nodes, or 0

	began   time.Duration // when the Follower was created
	held    time.Duration // when the key was last known to be held; initially equal to began
	polled  time.Duration // when any node was last read
	checked time.Duration // when a quorum was last read

	// These fields describe the polled node since that check; see mayBeStale.
	connections uint64        // the node's Member.Connections at the check
	longestTTL  time.Duration // the greatest remaining TTL that it has reported
}

// NewFollower returns a Follower of key. Call Observe before each Wait.
func NewFollower(env *lockkey.Env, key string, policy Policy, timeout time.Duration) *Follower {
	now := env.Nodes.Now()
	return &Follower{env: env, key: key, policy: policy, timeout: timeout, began: now, held: now}
}

// Observe records the replies to a read that has just ended, or nil if the read failed.
func (f *Follower) Observe(replies nodeset.Complete) {
	if f.value.Known {
		f.held = f.env.Nodes.Now()
	}
	f.quorum, f.value = agreement(replies, f.env.Nodes.Quorum)
	f.record(replies)
}

// agreement returns the fastest size nodes that have the same value or all have no key, if there
// are that many.
func agreement(replies nodeset.Complete, size int) ([]int, token.Found) {
	groups := map[token.Found][]int{}
	for i, r := range replies {
		if r.Vote.Denies() {
			groups[r.Found] = append(groups[r.Found], i)
		}
	}
	for value, nodes := range groups {
		if len(nodes) >= size {
			slices.SortStableFunc(nodes, func(a, b int) int { return cmp.Compare(replies[a].Elapsed, replies[b].Elapsed) })
			return nodes[:size], value
		}
	}
	return nil, token.Found{}
}

// Wait returns when the observed replies may be outdated, ctx ends or the client starts draining.
// If a quorum has reported a new value, Wait returns their replies. Otherwise it returns nil, and
// the caller must read all nodes.
func (f *Follower) Wait(ctx context.Context) nodeset.Complete {
	for f.sleep(ctx, f.nextPoll()-f.env.Nodes.Now()) && f.quorum != nil {
		count := 1
		if f.shouldCheck() {
			count = len(f.quorum)
		}
		replies := make(nodeset.Complete, len(f.env.Nodes.Members))
		if !f.read(ctx, f.quorum[:count], replies) {
			return nil
		}
		switch polled := replies[f.quorum[0]]; {
		case polled.Found != f.value:
			if polled.Found.Known && f.read(ctx, f.quorum[count:], replies) {
				return replies
			}
			return nil
		case f.mayBeStale(polled) && !f.read(ctx, f.quorum[count:], replies):
			return nil
		}
		f.record(replies)
	}
	return nil
}

// AwaitHandover gives a handover that is in progress time to finish. It returns early if ctx ends
// or the client starts draining.
func (f *Follower) AwaitHandover(ctx context.Context) { f.sleep(ctx, handoverTime) }

// nextPoll returns the time of the next poll, which is no sooner than the first waiter's would be.
func (f *Follower) nextPoll() time.Duration {
	interval := max(f.policy.RetryMax/2, f.policy.RetryMin)
	if f.policy.LongPolls {
		since := f.began
		if !f.value.Known {
			since = f.held // a successor is most likely to appear soon
		}
		interval = max(interval, LongPoll(f.polled-since, 0))
	}
	if f.expiry == 0 {
		return f.polled + interval
	}
	return min(f.polled+interval, f.expiry+handoverTime)
}

// read reads the key on nodes, and stores the results in replies. It reports whether those nodes
// all answered, and agree with the first node of the quorum.
func (f *Follower) read(ctx context.Context, nodes []int, replies nodeset.Complete) bool {
	if len(nodes) == 0 {
		return true
	}
	var asked nodeset.Mask
	for _, i := range nodes {
		asked |= nodeset.Bit(i)
	}
	results, err := lockkey.Inspect(ctx, f.env, f.key, ^asked, f.timeout)
	if err != nil {
		return false
	}
	for _, i := range nodes {
		replies[i] = results[i]
		if !replies[i].Vote.Denies() || replies[i].Found != replies[f.quorum[0]].Found {
			return false
		}
	}
	return true
}

// shouldCheck reports whether the next poll should read a quorum. A single node may have missed
// the release, and then stores the value until it expires.
func (f *Follower) shouldCheck() bool {
	due := f.checked + checkInterval*time.Duration(len(f.quorum)-1)
	return !f.value.Known || !f.policy.LongPolls || f.env.Nodes.Now() >= due
}

// mayBeStale reports whether the polled node shows a sign of having missed the release: it has
// reconnected, so it may have been down, or it has missed an extension. By default, a holder extends
// its key when two thirds of the TTL are left.
func (f *Follower) mayBeStale(polled nodeset.Reply) bool {
	reconnected := f.env.Nodes.Members[f.quorum[0]].Connections() != f.connections
	return reconnected || polled.Left >= 0 && polled.Left < f.longestTTL/5*3
}

// record notes the time of a read that has found f.value.
func (f *Follower) record(replies nodeset.Complete) {
	f.polled, f.expiry = f.env.Nodes.Now(), 0
	if f.quorum == nil {
		return
	}
	i := f.quorum[0]
	if replies.Answered() >= f.env.Nodes.Quorum {
		f.checked, f.connections, f.longestTTL = f.polled, f.env.Nodes.Members[i].Connections(), 0
	}
	if left := replies[i].Left; f.value.Known && left >= 0 {
		f.expiry, f.longestTTL = f.polled+left, max(f.longestTTL, left)
	}
}

// sleep waits for d. It returns false if ctx ends or the client starts draining.
func (f *Follower) sleep(ctx context.Context, d time.Duration) bool {
	over := make(chan struct{})
	defer f.env.Nodes.Clock.AfterFunc(max(d, 0), func() { close(over) }).Stop()
	select {
	case <-over:
		return true
	case <-ctx.Done():
	case <-f.env.Nodes.Activity.Draining.Done():
	}
	return false
}
