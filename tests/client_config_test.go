package tests

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestConstructionNeedsNoNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		for _, n := range nodes {
			n.Down()
		}
		client := redlocktest.NewClient(t, nodes, nil)
		requireClass(t, redlock.ErrNoQuorum, client.Connect(t.Context()))
		for _, n := range nodes[1:] {
			n.Up()
		}
		require.NoError(t, client.Connect(t.Context()))
		mustAcquire(t, client, time.Minute)
	})
}

func TestMissingOrDuplicateNodesAreRefused(t *testing.T) {
	server := redlocktest.NewNode("node", nil)
	alias := redlocktest.NewNode("node", nil)
	other := redlocktest.NewNode("other", nil)
	for name, nodes := range map[string][]node.Node{
		"none": {}, "a nil slice": nil,
		"a nil":                   {other, nil},
		"one twice":               {server, other, server},
		"two connections to one":  {server, other, server.Conn()},
		"two of one name":         {alias, server},
		"more than can be needed": make([]node.Node, redlock.MaxNodes+1),
	} {
		client, err := redlock.NewFrom(nodes, nil)
		assert.Nil(t, client, name)
		requireClass(t, redlock.ErrInvalid, err)
	}
	for name, addrs := range map[string][]string{
		"none":                    {},
		"one twice":               {"a:6379", "b:6379", "a:6379"},
		"capital letters":         {"a.example.org:6379", "A.Example.ORG:6379"},
		"the default, spelled":    {"", "localhost:6379"},
		"the default twice":       {"", ""},
		"a socket twice":          {"/run/redis.sock", "/run/redis.sock"},
		"two databases of one":    {"a:6379#0", "a:6379#1"},
		"two users of one server": {"bob@a:6379", "eve@a:6379"},
	} {
		var nodes []*redis.Options
		for _, addr := range addrs {
			o := &redis.Options{}
			if user, rest, ok := strings.Cut(addr, "@"); ok {
				o.Username, addr = user, rest
			}
			addr, db, _ := strings.Cut(addr, "#")
			o.Addr, o.DB = addr, len(strings.Trim(db, "0"))
			nodes = append(nodes, o)
		}
		client, err := redlock.New(nodes, nil)
		assert.Nil(t, client, name)
		requireClass(t, redlock.ErrInvalid, err)
	}
	_, err := redlock.New([]*redis.Options{{Addr: "a:1"}, nil}, nil)
	requireClass(t, redlock.ErrInvalid, err)
}

func TestANilOrZeroClientIsRefused(t *testing.T) {
	for name, client := range map[string]*redlock.Client{"nil": nil, "zero": new(redlock.Client)} {
		for call, do := range callsWithTTL {
			if call == "Extend" {
				continue
			}
			assert.ErrorIs(t, do(client, nil, time.Minute), redlock.ErrInvalid, "%s of a %s Client", call, name)
		}
		requireClass(t, redlock.ErrInvalid, client.Connect(t.Context()))
		requireClass(t, redlock.ErrInvalid, client.Shutdown(t.Context()))
		requireClass(t, redlock.ErrInvalid, client.Close())
	}
}

func TestAnIPv6AddressMayLackItsPort(t *testing.T) {
	name := func(url string) string {
		client, err := redlock.Open([]string{url}, nil)
		require.NoError(t, err, url)
		defer client.Close()
		return client.String()
	}
	for _, url := range []string{"redis://[::1]", "redis://[::1]/", "redis://[::1]:6379", "redis://[0:0:0:0:0:0:0:1]", "redis://user:p%40ss@[::1]/3"} {
		assert.Contains(t, name(url), "[::1]:6379", url)
		assert.NotContains(t, name(url), "[[", url)
	}
	_, err := redlock.Open([]string{"redis://[::1]", "redis://[0:0:0:0:0:0:0:1]:6379"}, nil)
	require.ErrorIs(t, err, redlock.ErrInvalid)
	require.ErrorContains(t, err, "both [::1]:6379")
}
