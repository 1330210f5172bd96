package holder

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// A reader reads the keys of locks, whichever program has written them.
type reader struct {
	client  *masters.Client
	servers direct.Servers // the client's nodes, in the same order
	prefix  string
}

func newReader(ctx context.Context, s *masters.Settings) (reader, error) {
	client, err := s.Client(redlock.Options{})
	if err != nil {
		return reader{}, err
	}
	servers, err := direct.NewServers(ctx, s)
	if err != nil {
		client.Close()
		return reader{}, err
	}
	return reader{client: client, servers: servers, prefix: s.Prefix}, nil
}

func (r reader) close() {
	r.servers.Close()
	r.client.Close()
}

// lookAll reads the state of the named locks, with limited concurrency.
func (r reader) lookAll(ctx context.Context, names []string) []*lock {
	locks := make([]*lock, len(names))
	parallel.Limited(names, 32, func(i int, name string) {
		seen, err := r.look(ctx, name)
		locks[i] = newLock(name, seen, err)
	})
	return locks
}

// look is like Client.Look, but a key that is not a string counts as another program's empty value,
// and not as a failure of its node.
func (r reader) look(ctx context.Context, name string) (*redlock.LookResult, error) {
	seen, err := r.client.Look(ctx, name)
	if failed, ok := errors.AsType[*redlock.QuorumError](err); ok {
		seen = &redlock.LookResult{Name: name, Need: failed.Need, Nodes: slices.Clone(failed.Nodes)}
	}
	if seen == nil || !slices.ContainsFunc(seen.Nodes, func(n redlock.NodeResult) bool { return redisnode.IsWrongType(n.Err) }) {
		return seen, err
	}

	var other redlock.Holding
	for i, reply := range r.servers.Peek(ctx, r.prefix, []string{name})[0] {
		if !redisnode.IsWrongType(seen.Nodes[i].Err) || !reply.Found.Known {
			continue
		}
		seen.Nodes[i].Vote = node.VoteForeign
		other.Nodes = append(other.Nodes, seen.Nodes[i].Node)
		if other.Left >= 0 && (reply.Left < 0 || reply.Left > other.Left) { // the last copy to expire
			other.Left = reply.Left
		}
	}

	// The error of Look omits the values of the remaining nodes, which matter if those can be a quorum.
	remaining := len(seen.Nodes) - len(other.Nodes)
	if len(other.Nodes) == 0 || err != nil && remaining >= seen.Need {
		return seen, err
	}
	seen.Holdings = append(seen.Holdings, other)
	slices.SortStableFunc(seen.Holdings, func(a, b redlock.Holding) int { return cmp.Compare(len(b.Nodes), len(a.Nodes)) })
	return seen, nil
}

// addWaiting sets each lock's waiter count and next waiter. Waiters queue on a single server, which
// can change over time, so addWaiting uses the longest queue on any server.
func (r reader) addWaiting(ctx context.Context, locks []*lock) {
	queues := make([][]*redis.StringSliceCmd, len(r.servers))
	parallel.Each(r.servers, func(i int, c *direct.Server) {
		_, _ = c.Pipelined(ctx, func(p redis.Pipeliner) error { // a failed command counts as an empty queue
			for _, l := range locks {
				key := r.prefix + l.Name + node.QueueSuffix
				if c.IsCluster() {
					key = cluster.QueueKey(r.prefix + l.Name)
				}
				queues[i] = append(queues[i], p.ZRange(ctx, key, 0, -1))
			}
			return nil
		})
	})
	for _, queue := range queues {
		for i, l := range locks {
			if waiting := queue[i].Val(); len(waiting) > l.Waiting {
				l.setWaiters(len(waiting), ownerOf(waiting[0]))
			}
		}
	}
}
