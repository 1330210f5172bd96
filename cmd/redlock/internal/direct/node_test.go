package direct_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/proto"
	"github.com/alicebob/miniredis/v2/server"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// The replies are scripted, because real servers on the same port would need several hosts.
func TestPortZeroMeansThePortOfTheSeed(t *testing.T) {
	m := miniredis.RunT(t)
	require.NoError(t, m.Set("job", "held"))
	var gets atomic.Int32
	m.Server().SetPreHook(func(peer *server.Peer, command string, args ...string) bool {
		switch line := strings.ToUpper(command + " " + strings.Join(args, " ")); {
		case line == "CLUSTER SLOTS":
			master := proto.Array(proto.String("127.0.0.1"), proto.Int(0), proto.String("a"))
			peer.WriteRaw(proto.Array(proto.Array(proto.Int(0), proto.Int(cluster.Slots-1), master)))
		case line == "CLUSTER NODES":
			peer.WriteBulk("b localhost:0@1 master - 0 0 2 connected 7\n")
		case line == "GET JOB" && gets.Add(1) == 1:
			peer.WriteError("MOVED 7 127.0.0.1:0")
		default:
			return false
		}
		return true
	})
	address, err := nodelist.ClusterAddress(&redis.ClusterOptions{Addrs: []string{m.Addr()}, DialTimeout: time.Minute, ReadTimeout: time.Minute})
	require.NoError(t, err)
	n := direct.Open(t.Context(), address, func(opt *redis.Options) *redis.Client {
		assert.Equal(t, m.Addr(), opt.Addr)
		return redis.NewClient(opt)
	})
	defer n.Close()

	value, err := n.Get(t.Context(), "job").Result()
	require.NoError(t, err)
	assert.Equal(t, "held", value)

	masters, err := n.Masters(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{m.Addr(), "localhost:" + m.Port()}, masters)
}
