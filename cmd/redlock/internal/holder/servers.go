package holder

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/keyscan"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/cmd/redlock/internal/parallel"
	"github.com/quorumlock/redlock/internal/cluster"
	"github.com/quorumlock/redlock/internal/nodelist"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/node"
)

// servers are plain Redis clients for the nodes, for commands such as SCAN that locks do not use.
type servers []*keyscan.Node

// minReadTimeout is the minimum timeout for reads that no lock depends on.
const minReadTimeout = time.Second

func newServers(ctx context.Context, s *masters.Settings) (servers, error) {
	options, err := s.Nodes()
	if err != nil {
		return nil, err
	}
	all := make(servers, len(options))
	parallel.Each(options, func(i int, o nodelist.Address) {
		o.ReadTimeout = max(s.NodeTimeout, minReadTimeout)
		o.DialTimeout = min(s.ConnectTimeout(), o.ReadTimeout)
		o.MaxRetries, o.DisableIdentity = -1, true
		all[i] = keyscan.Open(ctx, o, redis.NewClient)
	})
	return all, nil
}

func (s servers) close() {
	for _, c := range s {
		_ = c.Close() // no request is in flight
	}
}

// names returns the sorted names of the locks that match a glob pattern. It needs a quorum of
// servers, because every held lock is on at least one server of any quorum.
func (s servers) names(ctx context.Context, prefix, match string) ([]string, error) {
	found, errs := keyscan.Names(ctx, s, prefix, match)
	if err := s.checkQuorum("listing keys needs SCAN", errs); err != nil {
		return nil, nodeError(err)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool { return !isLock(name) }), nil
}

// checkQuorum returns an error unless a quorum of servers has succeeded. errs has one result per
// server. It closes the servers that did not reply, so that later requests do not wait for them.
func (s servers) checkQuorum(need string, errs []error) error {
	answered := 0
	var last error
	for i, err := range errs {
		if err == nil {
			answered++
		}
		last = cmp.Or(err, last)
		if isGone(err) && !s[i].IsCluster() { // the other shards may still reply
			_ = s[i].Close()
		}
	}
	if answered > len(s)/2 {
		return nil
	}
	return exit.Errorf(failureCode(last), "%s on a quorum of nodes, but it succeeded on %d of %d: %w", need, answered, len(s), last)
}

// failureCode returns the exit status for one node's error.
func failureCode(err error) exit.Code {
	if redisnode.IsDenied(err) || redisnode.IsRefusedLogin(err) {
		return exit.NoRights
	}
	return exit.NoQuorum
}

// A reader is a [record.Reader] that needs no permission but GET.
type reader struct {
	servers
	prefix string
}

func (r reader) Read(ctx context.Context, name string) (nodeset.Complete, error) {
	replies := keyscan.Get(ctx, r.servers, r.prefix+name)
	errs := make([]error, len(replies))
	for i, reply := range replies {
		errs[i] = reply.Err
	}
	return replies, r.checkQuorum("reading a key needs GET", errs)
}

// addWaiting sets each lock's waiter count and next waiter. Waiters queue on a single server, which
// can change over time, so addWaiting uses the longest queue on any server.
func (s servers) addWaiting(ctx context.Context, prefix string, locks []*lock) {
	queues := make([][]*redis.StringSliceCmd, len(s))
	parallel.Each(s, func(i int, c *keyscan.Node) {
		_, _ = c.Pipelined(ctx, func(p redis.Pipeliner) error { // a failed command counts as an empty queue
			for _, l := range locks {
				key := prefix + l.Name + node.QueueSuffix
				if c.IsCluster() {
					key = cluster.QueueKey(prefix + l.Name)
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
