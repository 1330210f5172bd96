// Package fleet runs the Redis nodes of a benchmark and counts the commands that they
// receive. The nodes are redis-server processes, or embedded in this process.
package fleet

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// A Kind selects how the nodes run.
type Kind string

// Process nodes are redis-server processes. Embedded nodes run inside the measured process, so
// their command counts are valid, but times, byte counts and CPU use are not.
const (
	Process  Kind = "process"
	Embedded Kind = "embedded"
)

// DefaultKind returns Process if redis-server is installed, and Embedded otherwise.
func DefaultKind() Kind {
	if _, err := exec.LookPath("redis-server"); err == nil {
		return Process
	}
	return Embedded
}

// A Node is one server. Its methods do not use the connections of the client under test.
type Node interface {
	Addr() string // returns host:port, which a restart does not change

	Reset() error          // sets the counters to zero
	Stats() (Stats, error) // returns the counters since the last Reset
	Keys() (int, error)    // returns the number of keys

	// Executed returns a counter of executed commands. It includes the calls inside scripts and
	// excludes this package's own commands. Only the difference between two readings is meaningful,
	// and only if Reset was not called in between.
	Executed() (int64, error)

	// Record records every command that clients send from now on.
	Record() (Recording, error)

	Kill() error    // takes the node down, so that it refuses connections
	Restart() error // starts a killed node again, without its data
	Pause() error   // makes the node hang: it accepts connections but never replies
	Resume() error  // resumes a paused node

	stop() error
}

// A Recording collects the commands that clients send to a [Node].
type Recording interface {
	// Commands returns the number of calls of each command, by lower-case name, up to the given
	// time, which must not be in the future. Calls inside scripts are not counted.
	Commands(until time.Time) (map[string]int, error)
	Close() error
}

// A Fleet is a set of nodes. The caller must call Close.
type Fleet struct {
	Kind  Kind
	Nodes []Node

	cleanup func() // called after all nodes have stopped; may be nil
}

// Start starts n nodes and waits until they accept commands.
func Start(ctx context.Context, kind Kind, n int) (*Fleet, error) {
	if kind == Embedded {
		return startEmbedded(n)
	}
	return startProcesses(ctx, n, nil)
}

// startProcesses starts n servers, which also accept TLS if authority is not nil.
func startProcesses(ctx context.Context, n int, authority *process.Authority) (*Fleet, error) {
	f := &Fleet{Kind: Process}
	for range n {
		s, err := process.Start(ctx, process.Config{TLS: authority, Args: []string{"--maxmemory", "512mb"}})
		if err != nil {
			return nil, errors.Join(fmt.Errorf("fleet: %w", err), f.Close())
		}
		f.Nodes = append(f.Nodes, &server{Server: s})
	}
	return f, nil
}

// Close stops all nodes.
func (f *Fleet) Close() error {
	var errs []error
	for _, n := range f.Nodes {
		errs = append(errs, n.stop())
	}
	if f.cleanup != nil {
		f.cleanup()
	}
	return errors.Join(errs...)
}

// Addrs returns the nodes' addresses.
func (f *Fleet) Addrs() []string {
	addrs := make([]string, len(f.Nodes))
	for i, n := range f.Nodes {
		addrs[i] = n.Addr()
	}
	return addrs
}

// Options returns the default go-redis options for each address.
func Options(addrs []string) []*redis.Options {
	opts := make([]*redis.Options, len(addrs))
	for i, addr := range addrs {
		opts[i] = &redis.Options{Addr: addr}
	}
	return opts
}

// Reset sets the counters of all nodes to zero.
func (f *Fleet) Reset() error {
	var errs []error
	for _, n := range f.Nodes {
		errs = append(errs, n.Reset())
	}
	return errors.Join(errs...)
}

// Stats returns the counters of each node.
func (f *Fleet) Stats() ([]Stats, error) {
	stats := make([]Stats, len(f.Nodes))
	for i, n := range f.Nodes {
		s, err := n.Stats()
		if err != nil {
			return nil, err
		}
		stats[i] = s
	}
	return stats, nil
}

// Keys returns the total number of keys on all nodes.
func (f *Fleet) Keys() (int, error) {
	sum := 0
	for _, n := range f.Nodes {
		keys, err := n.Keys()
		if err != nil {
			return 0, err
		}
		sum += keys
	}
	return sum, nil
}

// AddLatency starts a proxy to addr that adds roundTrip to every round trip, and returns the
// proxy's address.
func AddLatency(addr string, roundTrip time.Duration) (_ string, stop func() error, err error) {
	p, err := proxy.Start(addr, 1)
	if err != nil {
		return "", nil, fmt.Errorf("fleet: %w", err)
	}
	p.Add(proxy.Fault{Kind: proxy.Latency, Min: roundTrip / 2})
	return p.Addr(), p.Close, nil
}
