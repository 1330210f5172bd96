package proxy_test

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/pipe"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// piped returns an in-memory proxy and a function that opens a connection through it and
// returns both ends. It needs fake time.
func piped(t *testing.T) (*proxy.Proxy, func() (client, server *wire)) {
	accepted := make(chan net.Conn)
	p := proxy.New(func(context.Context) (net.Conn, error) {
		near, far := pipe.New("server")
		accepted <- far
		return near, nil
	}, 1)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p, func() (client, server *wire) { return dial(t, p), newWire(t, <-accepted) }
}

func TestSilenceAffectsOnlyOpenConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, open := piped(t)
		client, server := open()
		p.Silence()
		client.send("PING")
		server.silent()
		server.send("PONG")
		require.NoError(t, server.Close())
		client.silent()

		client, server = open()
		client.send("PING")
		server.expect("*1\n$4\nPING\n")
		server.send("PONG")
		client.expect("*1\n$4\nPONG\n")
	})
}

func TestConnectionsTellsWhichSideClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, open := piped(t)
		client, server := open()
		require.NoError(t, client.Close())
		server.eof()
		require.NoError(t, server.Close())
		client, server = open()
		require.NoError(t, server.Close())
		client.eof()
		open()
		synctest.Wait()
		require.Equal(t, proxy.Connections{Accepted: 3, Open: 1, ClosedByServer: 1}, p.Connections())
	})
}

func TestNetworkFaultsAffectTLSThatIsNotTerminated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority, err := process.NewAuthority(t.TempDir())
		require.NoError(t, err)
		p, open := piped(t)
		p.Add(proxy.Fault{Kind: proxy.Latency, Min: time.Second})
		near, far := open()
		go func() {
			server := tls.Server(far.Conn, authority.Server())
			_, _ = io.Copy(server, server) // echoes until the test ends
		}()
		config := authority.Client()
		config.ServerName = "127.0.0.1"
		client := newWire(t, tls.Client(near.Conn, config))

		start := time.Now()
		client.send("PING")
		client.expect("*1\n$4\nPING\n")
		require.Equal(t, 4*time.Second, time.Since(start), "one round trip each for the handshake and the echo")

		p.Silence()
		client.send("PING")
		time.Sleep(time.Minute)
		client.silent()
	})
}
