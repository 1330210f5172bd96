package cluster

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// wire is an embedded cluster in simulated time. Clients use the real transport, with go-redis and
// the Lua scripts, over in-memory connections to the proxies.
type wire struct{ *proxied }

// NewWire is like [NewEmbedded], but must be used in a testing/synctest bubble. The cluster also
// records every change to the nodes' keys in the history.
func NewWire(s Setup) (Cluster, error) {
	servers := make([]server, s.Plan.Nodes)
	for i, e := range startEmbedded(&s) {
		servers[i] = watched(e, i+1, &s)
	}
	c, err := newProxied(s, servers)
	if err != nil {
		return nil, err
	}
	return wire{c.(*proxied)}, nil
}

// CanWire returns nil if a [NewWire] cluster supports the fault. It supports all faults except
// disconnecting a node's network and restoring a snapshot.
func CanWire(fault string) error {
	switch fault {
	case plan.Cut:
		return ErrNoNetwork
	case plan.RestartStale:
		return errNoSnapshots
	default:
		return nil
	}
}

// Client implements [Cluster].
func (w wire) Client(client int) ([]node.Node, clock.Clock) {
	var nodes []node.Node
	for _, i := range w.Plan.MembersOf(client) {
		n := redisnodetest.New(&redis.Options{
			Addr:   fmt.Sprintf("192.0.2.%d:6379", i), // a placeholder that is never dialed
			Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) { return w.Dial(ctx, client, i) },
		})
		nodes = append(nodes, n)
	}
	return nodes, w.clocks.Of(client)
}

// Dial connects a client to a node, through their proxy.
func (w wire) Dial(ctx context.Context, client, node int) (net.Conn, error) {
	return w.proxies[client-1][node-1].Dial(ctx)
}

// A watchedServer records each change to its keys, with their expiry times, in the history.
type watchedServer struct {
	*embeddedServer
	number int
	log    *history.Recorder
	prefix string  // removed from a key to get the lock's name
	speed  float64 // the clock's rate relative to real time
}

func watched(e *embeddedServer, number int, s *Setup) *watchedServer {
	w := &watchedServer{e, number, s.Log, s.Plan.KeyPrefix, 1}
	e.Watch(w.record)
	return w
}

// record adds a history event for a key that a command, a data loss or a clock change affected.
func (s *watchedServer) record(c embedded.Change) {
	name := strings.TrimPrefix(c.Key, s.prefix)
	if c.Command != nil && c.Left == 0 {
		e := history.OfKey(history.Deleted, s.number, name, c.Value, 0)
		e.By, _, _ = strings.Cut(valueIn(c.Command), "/")
		s.log.Add(e)
		return
	}
	until := time.Duration(0) // zero means that the key never expires
	if c.Left >= 0 {
		until = s.log.Now() + time.Duration(float64(c.Left)/s.speed)
	}
	s.log.Add(history.OfKey(history.Kept, s.number, name, c.Value, until))
}

// valueIn returns the value argument of "EVALSHA sha 1 key value". The scripts that delete a lock
// all take exactly one key.
func valueIn(command []string) string {
	if len(command) < 5 {
		return ""
	}
	return command[4]
}

func (s *watchedServer) start(keep bool) error {
	defer s.Review()
	return s.embeddedServer.start(keep)
}

func (s *watchedServer) flush() error {
	defer s.Review()
	return s.embeddedServer.flush()
}

func (s *watchedServer) remove(keys []string) error {
	defer s.Review()
	return s.embeddedServer.remove(keys)
}

func (s *watchedServer) jump(by time.Duration) error {
	defer s.Review()
	return s.embeddedServer.jump(by)
}

func (s *watchedServer) rate(r float64) error {
	defer s.Review()
	s.speed = r
	return s.embeddedServer.rate(r)
}
