package doctor

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A link connects doctor to embedded nodes, and delays and counts the round trips.
type link struct {
	prefix     string
	delay      time.Duration
	neverEnds  bool // SCAN never returns the final cursor, as if the node had countless keys
	roundTrips atomic.Int64
}

// A linkConn starts a round trip with the first write after a read.
type linkConn struct {
	net.Conn
	link      *link
	isSending atomic.Bool
}

func (c *linkConn) Write(p []byte) (int, error) {
	if !c.isSending.Swap(true) {
		c.link.roundTrips.Add(1)
		time.Sleep(c.link.delay)
	}
	return c.Conn.Write(p)
}

func (c *linkConn) Read(p []byte) (int, error) {
	c.isSending.Store(false)
	n, err := c.Conn.Read(p)
	if c.link.neverEnds && bytes.HasPrefix(p[:n], []byte("*2\r\n$1\r\n0\r\n*")) {
		copy(p, "*2\r\n$1\r\n1")
	}
	return n, err
}

// examine runs doctor over the link, and returns the findings.
func (l *link) examine(s settings, nodes []*embedded.Node) []finding {
	var addresses []nodelist.Address
	for _, n := range nodes {
		options := n.Options()
		options.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := n.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return &linkConn{Conn: conn, link: l}, nil
		}
		addresses = append(addresses, nodelist.Address{Options: options})
	}

	s.masters, s.ttl, s.watch = &masters.Settings{Prefix: l.prefix}, time.Minute, 2*time.Second
	return judge(read(context.Background(), &s, addresses))
}

func startNodes(t *testing.T, n int) []*embedded.Node {
	nodes, stop := embedded.Start(n)
	t.Cleanup(stop)
	return nodes
}

// store writes count keys, whose names contain their number. A ttl of zero means no expiry.
func store(t *testing.T, n *embedded.Node, format string, count int, value string, ttl time.Duration) {
	client := redis.NewClient(n.Options())
	defer client.Close()
	pipe := client.Pipeline()
	for i := range count {
		pipe.Set(t.Context(), fmt.Sprintf(format, i), value, ttl)
	}
	_, err := pipe.Exec(t.Context())
	require.NoError(t, err)
}

// about returns the findings of a check, and those that say that it is incomplete.
func about(id string, found []finding) []finding {
	return slices.DeleteFunc(slices.Clone(found), func(x finding) bool { return x.ID != id && !slices.Contains(x.Checks, id) })
}

func TestAScanTakesTwoRoundTripsForAPageOfKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startNodes(t, 1)
		store(t, nodes[0], "job%d", 999, "held", time.Hour)
		store(t, nodes[0], "stuck%d", 1, "held", 0)

		var with, without link
		without.examine(settings{}, nodes)
		found := about("endless", with.examine(settings{scan: true}, nodes))
		assert.EqualValues(t, 2, with.roundTrips.Load()-without.roundTrips.Load())
		require.Equal(t, "warn endless", summary(found))
		assert.Contains(t, found[0].Text, `["stuck0"]`)
	})
}

func TestAKeyWithoutAnExpiryFailsAScanOnlyUnderThePrefixOfTheLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startNodes(t, 1)
		store(t, nodes[0], "user:%d", 10, "data", 0)

		for prefix, want := range map[string]string{"": "warn endless", "locks:": "", "user:": "fail endless"} {
			l := link{prefix: prefix}
			assert.Equal(t, want, summary(about("endless", l.examine(settings{scan: true}, nodes))), "prefix %q", prefix)
		}
	})
}

func TestAScanThatReachesItsTimeLimitSaysSoAndKeepsItsFindings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startNodes(t, 1)
		store(t, nodes[0], "stuck%d", 1, "held", 0)

		l := link{delay: 100 * time.Millisecond, neverEnds: true}
		found := l.examine(settings{scan: true}, nodes)
		assert.Empty(t, about("step", found), "the scan must leave time for the other checks")

		found = about("endless", found)
		require.Equal(t, "unknown unread, warn endless", summary(found))
		assert.Equal(t, "-scan reached its time limit before it had read every key; incomplete checks: endless", found[0].Text)
		assert.NotContains(t, found[0].Fix, "connection")
	})
}

func TestTheSearchForMissingCopiesReadsManyRecordsPerRoundTrip(t *testing.T) {
	const token = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	synctest.Test(t, func(t *testing.T) {
		nodes := startNodes(t, 3)
		store(t, nodes[0], "job%d#done", 1500, token+"/done web 2025-06-28T01:00:00Z", time.Hour) // repair copies none of these
		store(t, nodes[0], "late%d#done:2025-06-28", 1, token+"/done web [period 2025-06-28] 2025-06-28T01:00:00Z", time.Hour)

		l := link{delay: 2 * time.Millisecond}
		found := about("copies", l.examine(settings{readOnly: true}, nodes))
		require.Equal(t, "warn copies", summary(found))
		assert.Contains(t, found[0].Text, "late0#done:2025-06-28")
	})
}
