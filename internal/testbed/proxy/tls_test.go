package proxy_test

import (
	"context"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// startTLS returns a proxy that speaks TLS on both sides, and a function that connects to it.
func startTLS(t *testing.T) (*proxy.Proxy, func() *wire) {
	t.Helper()
	process.Need(t)
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	s := process.Nodes(t, 1, process.Config{TLS: authority})[0]
	dial := func(ctx context.Context) (net.Conn, error) {
		d := tls.Dialer{Config: authority.Client()}
		return d.DialContext(ctx, "tcp", s.SecureAddr())
	}
	p, err := proxy.StartTLS(dial, authority.Server(), 1)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p, func() *wire {
		conn, err := tls.Dial("tcp", p.Addr(), authority.Client())
		require.NoError(t, err)
		w := newWire(t, conn)
		w.send("PING")
		w.expect("+PONG\n")
		return w
	}
}

// Faults act on the commands inside TLS, and Sever resets the TCP connection below it.
func TestProxyBetweenPartiesThatSpeakTLS(t *testing.T) {
	p, dialTLS := startTLS(t)
	w := dialTLS()
	remove := p.Add(proxy.Fault{Kind: proxy.DropReply, Commands: []string{"set"}})
	w.send("SET k v")
	require.Eventually(t, func() bool { return p.Counts()[proxy.DropReply] == 1 }, hangGuard, time.Millisecond)
	w.silent()
	remove()

	w = dialTLS()
	p.Sever()
	w.reset()
	w = dialTLS()
	w.send("GET k")
	w.expect("$1\nv\n")
}

func TestSoakSeverIsPromptWithTLS(t *testing.T) {
	soak.Only(t)
	p, dialTLS := startTLS(t)
	w := dialTLS()
	timing := soak.Begin(t)
	took := timed(t, func() {
		p.Sever()
		w.reset()
	})
	require.Less(timing, took, time.Second)
}
