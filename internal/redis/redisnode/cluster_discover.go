package redisnode

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/node"
)

// errNoSlots is a reply, so that Identity.verify does not take it for a network failure.
var errNoSlots error = replyError("the Cluster has no master with slots")

// ReadMap returns the slot map of the Cluster at a. Each seed has timeout to reply.
func ReadMap(ctx context.Context, a nodelist.Address, timeout time.Duration) (cluster.Map, error) {
	c := NewCluster(a, Settings{NodeTimeout: timeout, ConnectTimeout: timeout})
	defer c.Close()
	return c.askSeeds(ctx)
}

// readMap returns the slot map of the first server that replies as a member of the known Cluster.
func (c *Cluster) readMap(ctx context.Context) (cluster.Map, error) {
	known := c.identity()
	if known.Slots == nil {
		return c.askSeeds(ctx)
	}
	var failure error
	for r := range c.askCandidates(ctx) {
		switch err := known.verify(r.slots, r.err); {
		case err == nil:
			return r.slots, nil
		case errors.Is(err, errOtherCluster):
			return c.chooseCluster(ctx, known)
		default:
			failure = preferConfig(failure, err)
		}
	}
	return nil, failure
}

// chooseCluster returns the slot map to use after a server has replied for another Cluster. Either
// that server has taken over an address, which may be a seed's, or the Cluster was rebuilt. The seeds
// therefore decide only if no known server is left.
//
// It asks every server again, because the earlier requests may have failed in a network outage that
// has just ended.
func (c *Cluster) chooseCluster(ctx context.Context, known Identity) (cluster.Map, error) {
	for r := range c.askCandidates(ctx) {
		if known.verify(r.slots, r.err) == nil {
			return r.slots, nil
		}
	}
	return c.askSeeds(ctx)
}

// A mapReply is the result of asking one server for its slot map.
type mapReply struct {
	addr  string
	slots cluster.Map
	err   error
}

// slowMap returns the time after which a server's slot map is overdue.
func (c *Cluster) slowMap() time.Duration { return min(4*c.settings.NodeTimeout, maxRedial/2) }

// askSeeds returns the slot map of the first seed that replies. It waits briefly for the other
// seeds, and fails if one of them belongs to a different Cluster, because either could be the wrong one.
func (c *Cluster) askSeeds(ctx context.Context) (cluster.Map, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	seeds := c.address.Seeds
	replies := make(chan mapReply, len(seeds))
	for _, seed := range seeds {
		s := c.shard(seed)
		go func() { replies <- s.askMap(ctx) }()
	}
	var (
		first   mapReply
		overdue <-chan time.Time
		err     error
	)
	for range seeds {
		select {
		case r := <-replies:
			switch {
			case r.err != nil:
				err = preferConfig(err, r.err)
			case first.slots == nil:
				first = r
				overdue = time.After(c.slowMap())
			case !(Identity{Seeds: seeds, Slots: first.slots}).Matches(r.slots):
				return nil, fmt.Errorf("the seeds %s and %s belong to different Clusters", min(first.addr, r.addr), max(first.addr, r.addr))
			}
		case <-overdue:
			return first.slots, nil
		}
	}
	if first.slots == nil {
		return nil, err
	}
	return first.slots, nil
}

// askCandidates iterates over the replies of all candidates, in the order of arrival. It asks the
// next server when the caller wants another reply, or when a server is slow.
func (c *Cluster) askCandidates(ctx context.Context) iter.Seq[mapReply] {
	return func(yield func(mapReply) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		addrs := c.candidates()
		replies := make(chan mapReply, len(addrs))
		for asked, received := 0, 0; received < len(addrs); {
			var slow <-chan time.Time
			if asked < len(addrs) {
				s := c.shard(addrs[asked])
				go func() { replies <- s.askMap(ctx) }()
				asked++
				slow = time.After(c.slowMap())
			}
			select {
			case r := <-replies:
				received++
				if !yield(r) {
					return
				}
			case <-slow:
			}
		}
	}
}

// preferConfig returns the later of two servers' errors, unless the earlier is a configuration error.
func preferConfig(earlier, later error) error {
	if errors.Is(earlier, node.ErrConfig) {
		return earlier
	}
	return later
}

// candidates returns the servers to ask for the slot map: the connected masters in random order,
// because one may have an outdated map, then the seeds, and then the remaining servers.
func (c *Cluster) candidates() (addrs []string) {
	v := c.view.Load()
	for _, i := range rand.Perm(len(v.masters)) {
		if v.masters[i].HasConnection() {
			addrs = append(addrs, v.addrs[i])
		}
	}
	for _, addr := range slices.AppendSeq(slices.Clone(c.address.Seeds), maps.Keys(v.slots.Servers())) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// askMap sends CLUSTER SLOTS on a connection of its own, to whichever server has the shard's address.
func (s *shard) askMap(ctx context.Context) mapReply {
	var reply *redis.Cmd
	sock, err := s.sender.open(ctx, *s.sender.options, func(ctx context.Context, client *redis.Client) error {
		reply = client.Do(ctx, "cluster", "slots")
		return reply.Err()
	})
	if err != nil {
		return mapReply{addr: s.addr, err: err}
	}
	sock.cancel()
	slots, err := parseSlots(reply, s.addr)
	if err != nil {
		return mapReply{addr: s.addr, err: s.sender.explain(fmt.Errorf("CLUSTER SLOTS: %w", err))}
	}
	return mapReply{addr: s.addr, slots: slots}
}

// parseSlots interprets the reply to CLUSTER SLOTS from the server at addr.
func parseSlots(reply *redis.Cmd, addr string) (cluster.Map, error) {
	elements, err := reply.Slice()
	if err != nil {
		return nil, WithoutArguments(err)
	}
	slots, ok := cluster.ParseMap(elements, addr)
	switch {
	case !ok:
		return nil, errBadReply
	case len(slots) == 0:
		return nil, errNoSlots
	default:
		return slots, nil
	}
}
