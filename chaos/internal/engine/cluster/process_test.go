package cluster

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestProcessBackendClientsUseTLSAndBothProtocols(t *testing.T) {
	process.Need(t)
	start := time.Now()
	log := history.NewRecorder(func() time.Duration { return time.Since(start) })
	c, err := NewProcess(Setup{Plan: &plan.Plan{Nodes: 3, Clients: 1}, Log: log}, nil)
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	nodes, clock := c.Client(1)
	client, err := redlock.NewFrom(nodes, &redlock.Options{Clock: clock, NodeTimeout: time.Minute, ConnectTimeout: time.Minute})
	require.NoError(t, err)
	defer client.Close()
	for _, n := range nodes {
		require.NoError(t, n.Connect(context.Background()))
	}
	for i, s := range c.(*proxied).servers {
		s := s.(*processServer)
		list, err := s.Do("CLIENT", "LIST")
		require.NoError(t, err)
		protocol, addr := " resp=3\n", s.Addr()
		switch i {
		case 1:
			addr = s.SecureAddr()
		case 2:
			protocol = " resp=2\n"
		}
		require.Contains(t, list, protocol)
		_, port, err := net.SplitHostPort(addr)
		require.NoError(t, err)
		require.Contains(t, list, " laddr=127.0.0.1:"+port+" ", "node %d", i+1)
	}
}
