package redlock

import (
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/internal/retry"
	"github.com/quorumlock/redlock/node"
)

// New returns a client for the given Redis masters. opts may be nil. New does no I/O, so it
// succeeds even if every node is down.
//
// The nodes must be independent servers. Redis Cluster, Sentinel and proxies do not qualify,
// and two names for one server are detected only with Options.RestartGuard.
//
// New uses only these fields of redis.Options: Network, Addr, Dialer, TLSConfig, Protocol
// (0 means RESP2), Username, Password, the three credentials providers, DB, ClientName and
// OnConnect. The result of (*redis.Client).Options is accepted.
//
// The error wraps [ErrInvalid] if opts is invalid, an entry is nil or repeated, or the
// number of nodes is not between 1 and [MaxNodes].
func New(nodes []*redis.Options, opts *Options) (*Client, error) {
	o, err := opts.complete()
	if err != nil {
		return nil, err
	}
	made := make([]node.Node, len(nodes))
	for i, n := range nodes {
		if n == nil {
			return nil, fmt.Errorf("redlock: %w: node %d of %d is nil", ErrInvalid, i+1, len(nodes))
		}
		made[i] = newRedisNode(n, &o)
	}
	return newClient(made, o)
}

// Open is like [New], but takes URLs such as redis://user:password@host:6379/0, rediss://host
// or unix:///path, as redis.ParseURL does. Errors identify a URL by its position, because
// the URL may contain a password.
func Open(urls []string, opts *Options) (*Client, error) {
	nodes := make([]*redis.Options, len(urls))
	for i, u := range urls {
		n, err := redisnode.ParseURL(u)
		if err != nil {
			return nil, fmt.Errorf("redlock: %w: URL %d of %d (not shown, it may hold a password): %w", ErrInvalid, i+1, len(urls), err)
		}
		nodes[i] = n
	}
	return New(nodes, opts)
}

// RedisNode returns the node that [New] would create for opt, so that a program can wrap it
// and pass it to [NewFrom]. It does no I/O. It uses NodeTimeout, ConnectTimeout, TCPKeepAlive
// and Fencing from opts, which may be nil. The error wraps [ErrInvalid].
func RedisNode(opt *redis.Options, opts *Options) (node.Node, error) {
	o, err := opts.complete()
	if err != nil {
		return nil, err
	}
	if opt == nil {
		return nil, fmt.Errorf("redlock: %w: RedisNode of nil options", ErrInvalid)
	}
	return newRedisNode(opt, &o), nil
}

func newRedisNode(opt *redis.Options, o *Options) node.Node {
	return redisnode.New(opt, redisnode.Settings{
		NodeTimeout: o.NodeTimeout, ConnectTimeout: o.ConnectTimeout, TCPKeepAlive: o.TCPKeepAlive, Fencing: o.Fencing,
	})
}

// NewFrom is like [New], but takes nodes of any kind. Their names must differ. The client
// owns the nodes and closes them. Package redlocktest has an example of a custom node.
func NewFrom(nodes []node.Node, opts *Options) (*Client, error) {
	o, err := opts.complete()
	if err != nil {
		return nil, err
	}
	return newClient(slices.Clone(nodes), o)
}

func newClient(nodes []node.Node, o Options) (*Client, error) {
	if err := checkNodes(nodes); err != nil {
		return nil, err
	}
	window, err := o.restartWindow()
	if err == nil && window > 0 {
		err = reportUptimes(nodes)
	}
	if err != nil {
		return nil, err
	}
	trace := *o.Trace // the caller may change it
	o.Trace = &trace

	c := &Client{opts: o, locks: make(map[*Lock]struct{})}
	c.nodes = nodeset.New(nodes, nodeset.Config{
		Clock: o.Clock, NodeTimeout: o.NodeTimeout, ConnectTimeout: o.ConnectTimeout, MaxLocalDelay: MaxLocalDelay, RestartWindow: window,
		Errors: nodeset.Errors{Suspect: ErrSuspect, NotAsked: ErrNotAsked, Overloaded: ErrOverloaded, Restarted: ErrRestarted},
		Hooks:  trace.nodeHooks(),
	})
	c.scheduler = retry.New(c.nodes, trace.retryHooks(c.nodes.Quorum))
	c.keys.Nodes, c.keys.Hooks = c.nodes, trace.keyHooks(c.scheduler.Passed)
	if o.Fencing {
		c.keys.Counters = o.key(lockkey.CountersName)
	}
	return c, nil
}

func checkNodes(nodes []node.Node) error {
	if len(nodes) == 0 || len(nodes) > MaxNodes {
		return fmt.Errorf("redlock: %w: %d nodes, want 1 to %d", ErrInvalid, len(nodes), MaxNodes)
	}
	seen := make(map[string]int, len(nodes))
	for i, n := range nodes {
		if n == nil {
			return fmt.Errorf("redlock: %w: node %d of %d is nil", ErrInvalid, i+1, len(nodes))
		}
		name := n.String()
		if before, twice := seen[name]; twice {
			return fmt.Errorf("redlock: %w: nodes %d and %d are both %s, want different servers", ErrInvalid, before+1, i+1, name)
		}
		seen[name] = i
	}
	return nil
}

// reportUptimes prepares the nodes for the restart guard.
func reportUptimes(nodes []node.Node) error {
	for _, n := range nodes {
		reporter, ok := n.(node.UptimeReporter)
		if !ok {
			return fmt.Errorf("redlock: %w: node %s does not implement node.UptimeReporter, which Options.RestartGuard needs", ErrInvalid, n)
		}
		reporter.ReportUptime()
	}
	return nil
}
