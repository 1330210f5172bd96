package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// An embeddedNode is an in-process node behind a proxy, which gives the node a TCP address and
// counts its commands.
type embeddedNode struct {
	node  *embedded.Node
	front *proxy.Proxy
	infos atomic.Int64 // INFO commands that Executed has sent

	mu    sync.Mutex
	calls map[string]int64 // guarded by mu
}

func startEmbedded(n int) (*Fleet, error) {
	nodes, stop := embedded.Start(n)
	f := &Fleet{Kind: Embedded, cleanup: stop}
	for i, node := range nodes {
		front, err := proxy.StartDialer(node.Dial, uint64(i))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("fleet: %w", err), f.Close())
		}
		m := &embeddedNode{node: node, front: front, calls: map[string]int64{}}
		m.startCounting()
		f.Nodes = append(f.Nodes, m)
	}
	return f, nil
}

// startCounting passes every command except the handshake to countCommand, by making it the filter
// of a proxy fault. countCommand always returns false, so the fault is never injected.
func (m *embeddedNode) startCounting() {
	m.front.Add(proxy.Fault{Kind: proxy.Cut, Match: m.countCommand})
	m.front.Add(proxy.Fault{Kind: proxy.Cut, Match: m.countCommand, Commands: []string{"CLIENT TRACKING"}})
}

func (m *embeddedNode) stop() error { return m.front.Close() }

func (m *embeddedNode) countCommand(args []string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls[nameOf(args)]++
	return false
}

func (m *embeddedNode) Addr() string { return m.front.Addr() }

func (m *embeddedNode) Reset() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.calls)
	return nil
}

func (m *embeddedNode) Stats() (Stats, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return Stats{Calls: maps.Clone(m.calls)}, nil
}

func (m *embeddedNode) Executed() (int64, error) {
	conn, err := m.node.Dial(context.Background())
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if _, err := conn.Write(resp.AppendCommand(nil, "info", "stats")); err != nil {
		return 0, err
	}
	var size, total int64
	_, err = fmt.Fscanf(conn, "$%d\n# Stats\ntotal_commands_processed:%d", &size, &total)
	return total - m.infos.Add(1), err
}

func (m *embeddedNode) Keys() (int, error) { return m.node.Len(), nil }

func (m *embeddedNode) Kill() error {
	m.front.Add(proxy.Fault{Kind: proxy.Refuse})
	m.node.Down()
	m.front.Sever()
	return nil
}

func (m *embeddedNode) Restart() error {
	m.node.Forget()
	m.node.Up()
	m.front.Heal()
	m.startCounting()
	return nil
}

func (m *embeddedNode) Pause() error {
	m.node.Hang()
	return nil
}

func (m *embeddedNode) Resume() error {
	m.node.Resume()
	return nil
}

func (m *embeddedNode) Record() (Recording, error) {
	before, err := m.Stats()
	return &embeddedRecording{m, before}, err
}

// An embeddedRecording counts the commands that an embeddedNode has received since Record.
type embeddedRecording struct {
	embeddedNode *embeddedNode
	before       Stats
}

// Commands ignores its argument and counts the commands up to the present, because the counters
// have no timestamps.
func (s *embeddedRecording) Commands(time.Time) (map[string]int, error) {
	now, err := s.embeddedNode.Stats()
	counts := map[string]int{}
	for name, calls := range now.Calls {
		if n := calls - s.before.Calls[name]; n > 0 {
			counts[name] = int(n)
		}
	}
	return counts, err
}

func (*embeddedRecording) Close() error { return nil }
