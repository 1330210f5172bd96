package proxy_test

import (
	"bufio"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

func TestAProxyInMemoryWorksInABubble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, stop := embedded.Start(1)
		defer stop()
		p := proxy.New(nodes[0].Dial, 1)
		defer func() { require.NoError(t, p.Close()) }()
		p.Add(proxy.Fault{Kind: proxy.Latency, Min: time.Hour})

		conn, err := p.Dial(t.Context())
		require.NoError(t, err)
		start := time.Now()
		_, err = conn.Write([]byte("*1\r\n$4\r\nPING\r\n"))
		require.NoError(t, err)
		reply, err := bufio.NewReader(conn).ReadString('\n')
		require.NoError(t, err)
		require.Equal(t, "+PONG\r\n", reply)
		require.Equal(t, 2*time.Hour, time.Since(start))

		allow := p.Add(proxy.Fault{Kind: proxy.Refuse})
		_, err = p.Dial(t.Context())
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		p.Sever()
		_, err = conn.Read(make([]byte, 1))
		require.ErrorIs(t, err, syscall.ECONNRESET)
		allow()
		conn, err = p.Dial(t.Context())
		require.NoError(t, err)
		require.NoError(t, conn.Close())
	})
}
