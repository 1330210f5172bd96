package nodeset

import (
	"context"
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// maxReconnectBackoff limits the delay between a member's connection attempts. It is short,
// because a member retries only while a call is waiting for connections.
const maxReconnectBackoff = 100 * time.Millisecond

// redialIfNeeded ends the dial backoff of the nodes that are down, if a quorum would otherwise depend
// on suspects. A suspect still has its connection, so AwaitQuorum sees no reason to dial.
func (s *Set) redialIfNeeded() {
	if suspects, quorumLeft := s.Suspects(); quorumLeft || suspects == 0 {
		return
	}

	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, m := range s.Members {
		if m.reach() == refusing {
			_ = m.node.Connect(ended) // only starts a dial, whose result the next request gets
		}
	}
}

// keepConnecting tries to connect until it succeeds or ctx ends, and reports whether it has
// succeeded. It passes the error of each failed attempt to failed.
func (m *Member) keepConnecting(ctx context.Context, failed func(error)) bool {
	for backoff := time.Duration(0); ; {
		err := m.connect(ctx)
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		failed(err)
		backoff = nextBackoff(backoff, maxReconnectBackoff)
		if errors.Is(err, node.ErrConfig) {
			backoff = maxBackoff // only an operator or a rotation of credentials can help
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return false
		}
	}
}

// connect tries to connect, and waits for the result until ctx ends. At most one attempt continues
// after ctx ends, so that the node's health shows the result even if the quorum did not need it.
func (m *Member) connect(ctx context.Context) error {
	if m.connecting.Swap(true) {
		return m.tryConnect(ctx)
	}
	result := make(chan error, 1)
	go func() {
		err := m.tryConnect(m.set.Activity.Closed)
		m.connecting.Store(false)
		result <- err
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tryConnect calls the node's Connect, and records the result in its health.
func (m *Member) tryConnect(ctx context.Context) error {
	err := m.node.Connect(ctx)
	switch {
	case err == nil:
		m.update(m.recordConnectedLocked)
	case ctx.Err() == nil && !errors.Is(err, node.ErrClosed):
		m.update(func() bool { return m.health.connectFailed(err, time.Now()) })
	}
	return err
}

func (m *Member) recordConnectedLocked() (changed bool) {
	before := m.health.reach
	changed = m.health.connected(time.Now())
	if m.health.reach != before {
		m.resumeLocked()
	}
	return changed
}
