package redlock

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// A LookResult is the result of [Client.Look].
type LookResult struct {
	Name     string
	Need     int          // the quorum
	Holdings []Holding    // the distinct values, most common first
	Nodes    []NodeResult // VoteForeign means that the node has a value, VoteAbsent that it has none
}

// A Holding is a value that nodes store under a lock's key.
type Holding struct {
	Owner    string   // the holder's Options.Owner, safe to print; "" if another library wrote the value
	Token    string   // the holder's Lock.Token; "" if another library wrote the value
	Value    string   // the first 256 bytes of the raw value
	Finished bool     // the value is a MinHold marker, which nobody holds
	Own      bool     // this client holds the lock, or is deleting the value
	Nodes    []string // the nodes that store the value

	// Left is the time until the value loses its quorum or, if it has none, until its last copy expires.
	// It is negative if there is no expiry.
	Left time.Duration
}

// Holder returns the value that a quorum of nodes stores, if there is one. It may be a marker, or
// belong to a crashed holder. If nodes have failed, false does not mean that the lock is free; see
// [Client.Leader].
func (r *LookResult) Holder() (Holding, bool) {
	if len(r.Holdings) > 0 && len(r.Holdings[0].Nodes) >= r.Need {
		return r.Holdings[0], true
	}
	return Holding{}, false
}

// Look reports what each node stores under the named lock's key, for diagnostics. It waits until
// every node has answered or timed out. The error wraps [ErrNoQuorum] if fewer than a quorum
// answered, [ErrInvalid], [ErrClosed], or the error and cause of ctx.
func (c *Client) Look(ctx context.Context, name string) (*LookResult, error) {
	if err := c.checkName(name); err != nil {
		return nil, err
	}

	name = strings.Clone(name) // the requests and the results outlive the call
	replies, err := c.read(ctx, name, c.timeout, nil)
	if err != nil {
		return nil, err
	}
	return c.lookResult(name, replies), nil
}

// A readGoal reports whether a quorum's replies answer the reader's question, whatever the other
// nodes store.
type readGoal func(nodeset.Complete) bool

// read reads the named lock's key, and fails unless a quorum answers. It skips the suspects if the
// other nodes meet goal. If goal is nil, it waits for all nodes.
func (c *Client) read(ctx context.Context, name string, timeout lease.Timeout, goal readGoal) (replies nodeset.Complete, err error) {
	err = c.repeatRead(ctx, c.opts.key(name), timeout, func() (err error) {
		replies, err = c.tryRead(ctx, name, timeout.Reply, goal)
		return err
	})
	return replies, err
}

func (c *Client) tryRead(ctx context.Context, name string, timeout time.Duration, goal readGoal) (nodeset.Complete, error) {
	connectWait, err := c.connectFor(ctx, node.OpLook, name)
	if err != nil {
		return nil, err
	}

	replies, err := c.inspect(ctx, c.opts.key(name), timeout, goal)
	if err != nil {
		return nil, c.interruptedError(ctx, node.OpLook, name, err)
	}
	if replies.Answered() < c.nodes.Quorum {
		return nil, c.noQuorumError(node.OpLook, name, replies, connectWait)
	}
	return replies, nil
}

// inspect returns the replies of all nodes, or of the responsive nodes if those replies meet goal.
func (c *Client) inspect(ctx context.Context, key string, timeout time.Duration, goal readGoal) (nodeset.Complete, error) {
	suspects, quorumLeft := c.nodes.Suspects()
	if goal != nil && suspects != 0 && quorumLeft {
		replies, err := lockkey.Inspect(ctx, &c.keys, key, suspects, timeout)
		if err != nil {
			return nil, err
		}
		if replies.Answered() >= c.nodes.Quorum && goal(replies) {
			return replies, nil
		}
		// The answer depends on the suspects, which may have recovered.
	}
	return lockkey.Inspect(ctx, &c.keys, key, 0, timeout)
}

func (c *Client) lookResult(name string, replies nodeset.Complete) *LookResult {
	return &LookResult{Name: name, Need: c.nodes.Quorum, Holdings: c.holdings(replies), Nodes: nodeResults(replies)}
}

// holdings groups replies by value.
func (c *Client) holdings(replies nodeset.Complete) []Holding {
	var all []Holding
	ttls := map[string][]time.Duration{}
	for _, r := range replies {
		if !r.Found.Known {
			continue
		}
		value := string(r.Found.Value)
		i := slices.IndexFunc(all, func(h Holding) bool { return h.Value == value })
		if i < 0 {
			i = len(all)
			all = append(all, c.newHolding(r.Found.Value))
		}
		all[i].Nodes = append(all[i].Nodes, r.Node)
		ttls[value] = append(ttls[value], r.Left)
	}
	for i := range all {
		all[i].Left = timeLeft(ttls[all[i].Value], c.nodes.Quorum)
	}
	slices.SortStableFunc(all, func(a, b Holding) int { return cmp.Compare(len(b.Nodes), len(a.Nodes)) })
	return all
}

func (c *Client) newHolding(value token.Value) Holding {
	h := Holding{Value: string(value)}
	if !value.Valid() {
		return h
	}
	owner, marker := value.Owner()
	h.Token, h.Owner, h.Finished = value.Token(), quote.IfNeeded(owner, MaxOwner+len(node.MarkSuffix)), marker
	h.Own = c.nodes.Orphans.Has(value) || c.heldLock(h.Token) != nil
	return h
}

// timeLeft computes Holding.Left from the TTLs of a value's copies, which it reorders.
func timeLeft(ttls []time.Duration, quorum int) time.Duration {
	const never = math.MaxInt64
	for i, ttl := range ttls {
		if ttl < 0 {
			ttls[i] = never
		}
	}
	slices.Sort(ttls)
	left := ttls[len(ttls)-1]
	if len(ttls) >= quorum {
		left = ttls[len(ttls)-quorum]
	}
	if left == never {
		return -1
	}
	return left
}

// Fingerprint returns a short digest of the key prefix and of the nodes' addresses and database
// numbers, in any order. Clients with different fingerprints may not exclude each other. "redlock
// doctor" prints the same value.
//
// Addresses count as written. A Sentinel group or custom node contributes its name instead, and a
// database that OnConnect selects counts as 0. The result is "" for a nil or zero Client.
func (c *Client) Fingerprint() string {
	if !c.valid() {
		return ""
	}
	locations := make([]string, len(c.nodes.Members))
	for i, m := range c.nodes.Members {
		locations[i] = m.Location()
	}
	return redisnode.Fingerprint(c.opts.KeyPrefix, locations)
}
