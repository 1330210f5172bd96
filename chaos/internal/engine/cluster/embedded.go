package cluster

import (
	"context"
	"net"
	"time"

	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// NewEmbedded returns a cluster of in-process miniredis nodes that run in real time, so nothing has
// to be installed. Clients use go-redis, TCP and the Lua scripts, as they do with real servers.
func NewEmbedded(s Setup) (Cluster, error) {
	servers := make([]server, s.Plan.Nodes)
	for i, e := range startEmbedded(&s) {
		servers[i] = e
	}
	return newProxied(s, servers)
}

// startEmbedded starts the plan's servers. Closing the first server closes them all.
func startEmbedded(s *Setup) (servers []*embeddedServer) {
	nodes, stop := embedded.Start(s.Plan.Nodes)
	for _, node := range nodes {
		if s.Gaps != nil {
			embedded.OnUnsupported(node, s.Gaps.Add)
		}
		servers = append(servers, &embeddedServer{Node: node})
	}
	servers[0].stop = stop
	return servers
}

type embeddedServer struct {
	*embedded.Node
	paused bool
	stop   func() // stops all nodes; set only on the first server
}

func (e *embeddedServer) dial(ctx context.Context) (net.Conn, error) { return e.Dial(ctx) }

func (e *embeddedServer) can(string) error { return nil }

func (e *embeddedServer) kill() error { e.Down(); return nil }

func (e *embeddedServer) start(keep bool) error {
	if !keep {
		e.Forget()
	}
	e.Up()
	return nil
}

func (e *embeddedServer) pause() error               { e.Hang(); e.paused = true; return nil }
func (e *embeddedServer) resume() error              { e.Resume(); e.paused = false; return nil }
func (e *embeddedServer) flush() error               { e.Forget(); return nil }
func (e *embeddedServer) flushScripts() error        { e.Unload(); return nil }
func (e *embeddedServer) remove(keys []string) error { e.Delete(keys...); return nil }

//nolint:unparam // it implements fillable
func (e *embeddedServer) fill() error { e.Fill(); return nil }

//nolint:unparam // it implements fillable
func (e *embeddedServer) free() error { e.Free(); return nil }

//nolint:unparam // it implements fillable
func (e *embeddedServer) isFull() (bool, error) { return e.Full(), nil }

func (e *embeddedServer) jump(by time.Duration) error { e.Clock().Step(by); return nil }
func (e *embeddedServer) rate(r float64) error        { e.Clock().SetRate(r); return nil }

func (e *embeddedServer) isDown() (bool, error) {
	conn, err := e.Dial(context.Background())
	if err == nil {
		_ = conn.Close()
	}
	return err != nil, nil
}

func (e *embeddedServer) isPaused() (bool, error) { return e.paused, nil }

func (e *embeddedServer) offset() (time.Duration, error) { return e.Clock().Offset(), nil }

func (e *embeddedServer) get(key string) (value string, ttl time.Duration, ok bool, err error) {
	value, ok = e.Get(key)
	if !ok {
		return "", 0, false, nil
	}
	if ttl, ok = e.PTTL(key); ttl == 0 {
		ttl = -1
	}
	return value, ttl, ok, nil
}

func (e *embeddedServer) close() error {
	if e.stop != nil {
		e.stop()
	}
	return nil
}
