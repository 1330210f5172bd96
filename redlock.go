// Package redlock implements a distributed lock over several independent Redis
// masters using the Redlock algorithm. It is meant for jobs of which only one
// instance may run at a time, and it defines what happens when nodes crash, hang or
// lose data and when callers are cancelled.
//
//	client, err := redlock.Open([]string{"redis://a:6379", "redis://b:6379", "redis://c:6379"}, nil)
//	...
//	err = client.TryDo(ctx, "settle:2026-06-30", 30*time.Second,
//		func(ctx context.Context, lock *redlock.Lock) error {
//			return settle(ctx) // ctx ends when the lock is lost
//		})
//	if errors.Is(err, redlock.ErrHeld) {
//		return nil // another server is already running it
//	}
//
// A lock is held while a quorum of the nodes, N/2+1 of N, keeps its key. No node
// alone can lose it or block it.
//
// # What it promises
//
// No two clients believe that they hold the same lock at once, as long as all of
// this is true:
//
//   - A0, membership: every client is configured with the same nodes, key prefix
//     and database numbers, and they are different servers that share no data.
//   - A1, rates: a client's clock runs at no less than 1 - Drift.Factor times the
//     rate of a node's; nobody steps a node's clock during a lease; a client is
//     not stopped together with its clock (a virtual machine's pause, snapshot or
//     migration).
//   - A2, memory: at every instant of a lease N - quorum + 1 nodes keep its key:
//     no eviction, flush, failover to a replica or restart without data takes
//     more. A node that restarts without its keys stays away for the longest TTL
//     in use, on the slowest clock.
//   - A4, holders: what a holder does takes effect while its lock is valid.
//
// Of the network nothing is assumed (A3): it may lose, delay, double and
// reorder messages. Outside of this two holders are possible, as with any lock
// of this kind; the library then tells a holder as soon as it can know.
//
// A lock stops overlap, not repetition: a server whose timer fires after the
// first has finished runs the job again, unless the job records in its store
// that the period is done. And where correctness is at stake, the store itself
// must refuse stale writers.
//
// # Fencing
//
// With Options.Fencing the store can do so by a number, [Lock.Fence]: that of a lock is
// larger than those of all locks of the name that had been acquired when its
// acquisition began. This does not depend on what makes a lock exclusive, but on
//
//   - A5, counters: from the earlier acquisition to the end of the later one,
//     N - quorum + 1 nodes do not forget how far they had counted; or the later client's
//     wall clock is ahead of the earlier lock's number, which is a time in microseconds.
package redlock

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/internal/redisnode"
	"github.com/quorumlock/redlock/node"
)

// A Client acquires locks on a fixed set of nodes. It is safe for concurrent
// use; one per process is enough. Make it with New, Open or NewFrom, and Close
// it.
type Client struct {
	opts     Options
	fleet    *fleet
	renewals renewals

	mu    sync.Mutex
	locks map[*Lock]struct{} // held; guarded by mu
}

// New returns a client of the Redis masters that nodes describe; nil opts mean
// all defaults. It does no I/O: it succeeds with every node down.
//
// New copies these fields of redis.Options and ignores all others: Network, Addr,
// Dialer, TLSConfig, Protocol (0 means RESP2), Username, Password, the three
// credentials providers, DB, ClientName and OnConnect. The result of
// (*redis.Client).Options may be passed.
//
// The error wraps ErrInvalid if there are no nodes or more than MaxNodes, a nil
// entry, the same address or socket twice, or an option that Validate refuses.
// Two names of one server cannot be told from two servers: do not do that. Nor
// is Redis Cluster, Sentinel or a proxy a set of independent masters.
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

// Open is New for URLs such as redis://user:password@host:6379/0, rediss://...
// or unix:///path, with the options that redis.ParseURL knows. An error about a
// URL never shows it, since it may hold a password; it tells which one it is.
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

// RedisNode makes a node of the Redis master that opt describes, as [New] does,
// for a program that wraps or mixes nodes and passes them to [NewFrom]. It does no
// I/O. Of opts, nil for all defaults, it takes NodeTimeout, ConnectTimeout,
// TCPKeepAlive and Fencing. The error wraps ErrInvalid if opt is nil or opts are not valid.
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

// NewFrom is New for nodes of any kind. The client owns them from then on: its
// Close closes them. Nodes with the same name are refused. Package redlocktest has an
// example of nodes of your own.
func NewFrom(nodes []node.Node, opts *Options) (*Client, error) {
	o, err := opts.complete()
	if err != nil {
		return nil, err
	}
	return newClient(slices.Clone(nodes), o)
}

func newClient(nodes []node.Node, o Options) (*Client, error) {
	if len(nodes) == 0 || len(nodes) > MaxNodes {
		return nil, fmt.Errorf("redlock: %w: %d nodes, want 1 to %d", ErrInvalid, len(nodes), MaxNodes)
	}
	seen := make(map[string]int, len(nodes))
	for i, n := range nodes {
		if n == nil {
			return nil, fmt.Errorf("redlock: %w: node %d of %d is nil", ErrInvalid, i+1, len(nodes))
		}
		name := n.String()
		if before, twice := seen[name]; twice {
			return nil, fmt.Errorf("redlock: %w: nodes %d and %d are both %s, want different servers", ErrInvalid, before+1, i+1, name)
		}
		seen[name] = i
	}
	trace := *o.Trace // the caller may change it
	o.Trace = &trace
	return &Client{opts: o, fleet: newFleet(nodes, &o), locks: make(map[*Lock]struct{})}, nil
}

// valid reports whether c is a client that was made by New, Open or NewFrom.
func (c *Client) valid() bool { return c != nil && c.fleet != nil }

func invalidClient() error {
	return fmt.Errorf("redlock: %w: nil or zero Client, want one made by New, Open or NewFrom", ErrInvalid)
}

// Nodes returns the names of the nodes, in their order; none for a nil or zero Client.
func (c *Client) Nodes() []string {
	if !c.valid() {
		return nil
	}
	names := make([]string, len(c.fleet.voters))
	for i, v := range c.fleet.voters {
		names[i] = v.name
	}
	return names
}

// Quorum returns how many nodes must agree: N/2 + 1; 0 for a nil or zero Client.
func (c *Client) Quorum() int {
	if !c.valid() {
		return 0
	}
	return c.fleet.quorum
}

// String names the client's nodes.
func (c *Client) String() string {
	return "redlock(" + strings.Join(c.Nodes(), " ") + ")"
}

// Close ends the client at once. Nothing is acquired or sent any more; calls
// that wait return ErrClosed. Locks still held are lost, with ErrClosed as the
// reason, and their keys run out with their TTL; searches for orphans end. Within
// NodeTimeout + 1 s nothing of the client is left running. It returns the first
// error of closing a node. Closing again returns ErrClosed.
func (c *Client) Close() error {
	if !c.valid() {
		return invalidClient()
	}
	c.mu.Lock()
	if c.fleet.isClosed() {
		c.mu.Unlock()
		return fmt.Errorf("redlock: close: %w", ErrClosed)
	}
	c.fleet.cancelDrain(ErrClosed)
	c.fleet.cancelClose(ErrClosed)
	c.mu.Unlock()

	for _, l := range c.held() {
		l.mu.Lock()
		_ = l.endAndUnlock(ErrLost, ErrClosed)
	}
	var g errgroup.Group
	for _, v := range c.fleet.voters {
		v.reaper.stop()
		g.Go(v.node.Close)
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("redlock: close: %w", err)
	}
	return nil
}

var errClosed = fmt.Errorf("redlock: %w", ErrClosed)

// register adds a held lock, unless the client is closed or shutting down.
func (c *Client) register(l *Lock) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fleet.drainCtx.Err() != nil {
		return false
	}
	c.locks[l] = struct{}{}
	return true
}

func (c *Client) unregister(l *Lock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.locks, l)
}
