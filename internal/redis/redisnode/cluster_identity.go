package redisnode

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/node"
)

// A Cluster names its servers by address, in slot maps and in redirections. Any other server can
// take such an address over, as when Kubernetes reuses an IP address, and would grant locks that are
// held on the real master. Every new connection therefore starts by reading the server's slot map,
// which must have a server ID in common with the known map.

// These errors are replies, so that they are not mistaken for a network failure or a TLS mismatch.
const (
	errOtherCluster replyError = "the server belongs to another Cluster"
	errNoProof      replyError = "the server did not prove that it belongs to the Cluster"
)

// An Identity recognizes the servers of one Cluster.
type Identity struct {
	Seeds []string
	Slots cluster.Map // if nil, no server is recognized
}

func (c *Cluster) identity() Identity {
	return Identity{Seeds: c.address.Seeds, Slots: c.view.Load().slots}
}

// Restrict returns a copy of opt whose connections fail unless the server belongs to the Cluster.
func (id Identity) Restrict(opt *redis.Options) *redis.Options { return id.restrict(opt, opt.Addr) }

// restrict is like Restrict for the server that the slot map lists as addr. That differs from opt.Addr
// if ClusterOptions.NewClient has translated it.
func (id Identity) restrict(opt *redis.Options, addr string) *redis.Options {
	restricted := *opt
	restricted.OnConnect = func(ctx context.Context, conn *redis.Conn) error {
		if opt.OnConnect != nil { // it runs first, because it may log in
			if err := opt.OnConnect(ctx, conn); err != nil {
				return err
			}
		}
		return id.Check(ctx, conn, addr)
	}
	return &restricted
}

// Check returns an error unless conn, which leads to addr, reaches a server of the Cluster.
func (id Identity) Check(ctx context.Context, conn *redis.Conn, addr string) error {
	return id.verify(parseSlots(conn.Do(ctx, "cluster", "slots"), addr))
}

// verify returns an error unless a server's reply to CLUSTER SLOTS describes the Cluster.
func (id Identity) verify(slots cluster.Map, err error) error {
	switch {
	case err == nil && id.Matches(slots):
		return nil
	case err == nil:
		return errOtherCluster
	case !IsReply(err), IsDenied(err), IsRefusedLogin(err):
		return err
	default:
		// Do not wrap err. A reply such as "cluster support disabled" would then count as a
		// configuration error, although the next slot map can name the real server.
		return replyError(fmt.Sprint(errNoProof, ": ", err))
	}
}

// Matches reports whether slots describes the Cluster.
func (id Identity) Matches(slots cluster.Map) bool {
	return slots.Overlaps(id.Slots) || id.isSameEndpoint(slots)
}

// isSameEndpoint reports whether slots has the same addresses as the known map, and a seed as its
// only master. A managed service has such a map, and its server IDs can differ between connections.
func (id Identity) isSameEndpoint(slots cluster.Map) bool {
	masters := id.Slots.Masters()
	if len(masters) != 1 || !slices.Equal(masters, slots.Masters()) {
		return false
	}
	isSeed := slices.ContainsFunc(id.Seeds, func(seed string) bool { return strings.EqualFold(seed, masters[0]) })
	addrs := func(m cluster.Map) []string { return slices.Sorted(maps.Keys(m.Servers())) }
	return isSeed && slices.Equal(addrs(slots), addrs(id.Slots))
}

// lockOptions returns the options for a connection that carries lock commands or queue grants.
func (s *sender) lockOptions() redis.Options {
	if s.shard == nil {
		return *s.options
	}
	return *s.shard.cluster.identity().restrict(s.options, s.shard.addr)
}

// siblings are the nodes of one client. A Cluster compares each slot map with them before it uses
// the map, so that one Cluster never has two votes.
type siblings struct {
	mu    sync.Mutex // held from the comparison until the map is in use
	nodes []node.Node
}

// Distinguish makes each Cluster among a client's nodes refuse to vote if it shares a server with
// another of those nodes. It reports whether any node is a Cluster.
func Distinguish(nodes []node.Node) (found bool) {
	shared := &siblings{nodes: nodes}
	for _, n := range nodes {
		if c, ok := n.(*Cluster); ok {
			c.mu.Lock()
			c.siblings, found = shared, true
			c.routeLocked(&view{}) // discard any slot map that was loaded without this check
			c.mu.Unlock()
		}
	}
	return found
}

// checkLocked returns an error if a node other than c uses a server in slots.
func (s *siblings) checkLocked(c *Cluster, slots cluster.Map) error {
	for _, n := range s.nodes {
		other, isCluster := n.(*Cluster)
		switch {
		case isCluster && other != c && slots.Overlaps(other.view.Load().slots):
			go other.recheck() // the server may have left that Cluster
		case !isCluster && slots.Servers()[n.String()] != "":
		default:
			continue
		}
		return node.ConfigError(fmt.Errorf("same Cluster as %s: list it once, with addr= for more seeds", n))
	}
	return nil
}
