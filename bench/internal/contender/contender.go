// Package contender defines a common interface for lock clients, so that all of them run
// the same scenarios.
package contender

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/raw"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// A Client is a lock client under test. It is safe for concurrent use.
type Client interface {
	// Acquire tries to get the lock and does not wait for a holder.
	Acquire(ctx context.Context, name string, ttl time.Duration) (Lock, error)
	Close() error
}

// A Waiter is a Client that can wait for a holder, until ctx ends.
type Waiter interface {
	Client
	Wait(ctx context.Context, name string, ttl time.Duration) (Lock, error)
}

// A Lock is one that a Client has acquired.
type Lock interface {
	Release(ctx context.Context) error
}

// An Extender is a Lock that can be made to last longer.
type Extender interface {
	Lock
	Extend(ctx context.Context, ttl time.Duration) error
}

// A Contender is a kind of client.
type Contender struct {
	Name  string
	About string // describes the configuration, for the report

	// Open returns a client of the servers at addrs, connected to them all.
	Open func(ctx context.Context, addrs []string) (Client, error)

	// OpenTLS is like Open but connects with TLS. It is nil if the adapter has no TLS support.
	OpenTLS func(ctx context.Context, addrs []string, config *tls.Config) (Client, error)

	// Nodes is how many of the servers it uses; 0: all.
	Nodes int

	// Connections is how many connections it keeps to a node; 0: it depends.
	Connections int

	// MaxWaiters excludes the client from contention cases with more waiters. Zero means
	// no limit. Set it only if another configuration of the library does better there.
	MaxWaiters int

	// Fragile marks a client that cannot handle a node that is down.
	Fragile bool

	// Slow marks a client that waits seconds for a faulty node. Quick runs skip those cases.
	Slow bool

	// Ours marks this module's client, to which predictions and targets apply.
	Ours bool

	// Program is an earlier build of this program, whose own client this is.
	Program string
}

// String returns the name.
func (c Contender) String() string { return c.Name }

// WithTLS returns c with OpenTLS set to open, and with an Open that calls open with a
// nil configuration.
func (c Contender) WithTLS(open func(context.Context, []string, *tls.Config) (Client, error)) Contender {
	c.OpenTLS = open
	c.Open = func(ctx context.Context, addrs []string) (Client, error) { return open(ctx, addrs, nil) }
	return c
}

// Redlock is this module's client, with nodeTimeout; 0 means its default.
func Redlock(name string, nodeTimeout time.Duration) Contender {
	return Contender{Name: name, Ours: true, Connections: 1}.WithTLS(func(ctx context.Context, addrs []string, config *tls.Config) (Client, error) {
		nodes := fleet.Options(addrs)
		for _, node := range nodes {
			node.TLSConfig = config
		}
		client, err := redlock.New(nodes, &redlock.Options{NodeTimeout: nodeTimeout})
		if err != nil {
			return nil, err
		}
		return ours{client}, client.Connect(ctx)
	})
}

// Before is this module's client as it was in an earlier build of this program. It can only
// run in processes of its own.
func Before(program string) Contender {
	return Contender{Name: report.Ours + ", before", Program: program}
}

// Raw is the raw-socket baseline.
func Raw() Contender {
	return Contender{Name: report.Baseline, Fragile: true, Open: func(_ context.Context, addrs []string) (Client, error) {
		f, err := raw.Dial(addrs)
		if err != nil {
			return nil, err
		}
		return rawClient{f}, nil
	}}
}

type ours struct{ *redlock.Client }

func (c ours) Acquire(ctx context.Context, name string, ttl time.Duration) (Lock, error) {
	l, err := c.TryAcquire(ctx, name, ttl)
	if err != nil {
		return nil, err
	}
	return l, nil
}

func (c ours) Wait(ctx context.Context, name string, ttl time.Duration) (Lock, error) {
	l, err := c.Client.Acquire(ctx, name, ttl)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// closeTimeout bounds the wait for a client's pending requests.
const closeTimeout = 5 * time.Second

func (c ours) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return c.Shutdown(ctx)
}

type rawClient struct{ *raw.Fleet }

func (c rawClient) Acquire(_ context.Context, name string, ttl time.Duration) (Lock, error) {
	return &rawLock{c.Fleet, name, c.Fleet.Acquire(name, ttl)}, nil
}

type rawLock struct {
	fleet       *raw.Fleet
	name, value string
}

func (l *rawLock) Release(context.Context) error {
	l.fleet.Release(l.name, l.value)
	return nil
}
