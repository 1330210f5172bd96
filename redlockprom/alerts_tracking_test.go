package redlockprom_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
	"github.com/quorumlock/redlock/redlockprom"
)

// An obstacle keeps a server from tracking keys.
type obstacle struct {
	word    string // a word of the command that fails
	hangsUp bool   // the connection is closed, instead of an error reply
}

// An obstructed connection makes every command with the obstacle's word fail.
type obstructed struct {
	net.Conn
	obstacle
	failures *atomic.Int64
}

func (c obstructed) Write(b []byte) (int, error) {
	word := []byte("\r\n" + c.word + "\r\n")
	if !bytes.Contains(b, word) {
		return c.Conn.Write(b)
	}

	c.failures.Add(1)
	if c.hangsUp {
		_ = c.Close()
		return 0, io.ErrClosedPipe
	}
	unknownWord := []byte("\r\n" + strings.Repeat("x", len(c.word)) + "\r\n")
	return c.Conn.Write(bytes.ReplaceAll(b, word, unknownWord))
}

// A workload runs one job after another.
type workload struct {
	nodes      int
	hold, idle time.Duration
}

func TestNoAlertFiresForServersThatDoNotTrackKeys(t *testing.T) {
	rules := readRules(t)
	for name, o := range map[string]obstacle{
		"no HELLO": {word: "hello"},
		"refusal":  {word: "tracking"},
		"hang-up":  {word: "tracking", hangsUp: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var series []string
			for i, w := range []workload{
				{nodes: 1, hold: 25 * time.Second, idle: time.Second},
				{nodes: 3, hold: 25 * time.Second, idle: time.Second},
				{nodes: 3, hold: 50 * time.Minute, idle: time.Second},
				// These jobs end just after the hang-up, so nothing later shows that the nodes work.
				{nodes: 1, hold: 251 * time.Millisecond, idle: 12 * time.Minute},
				{nodes: 3, hold: 251 * time.Millisecond, idle: 12 * time.Minute},
			} {
				synctest.Test(t, func(t *testing.T) { series = append(series, w.simulate(t, o, fmt.Sprint("job-", i), rules)...) })
			}

			var b strings.Builder
			expect(&b, `group by (alertname, job) (max_over_time(ALERTS{alertstate="firing"}[1h]))`, hour, "")
			defaultTiming.checkRules(t, rules, series, b.String())
		})
	}
}

// simulate runs the workload for an hour, with the obstacle before every node. It returns what Prometheus
// would have scraped.
func (w workload) simulate(t *testing.T, o obstacle, job, rules string) []string {
	servers, stop := embedded.Start(w.nodes)
	defer stop()
	var failures atomic.Int64
	var options []*redis.Options
	for _, s := range servers {
		opt := s.Options()
		opt.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := s.Dial(ctx)
			return obstructed{conn, o, &failures}, err
		}
		options = append(options, opt)
	}

	reg := prometheus.NewRegistry()
	client, err := redlock.New(options, &redlock.Options{Trace: redlockprom.New(reg, nil).Trace()})
	require.NoError(t, err)
	defer client.Close()

	scraped := make(chan []string, 1)
	go func() { scraped <- defaultTiming.scrapeFor(t, job, hour, rules, reg) }()
	for start := time.Now(); time.Since(start) < hour; time.Sleep(w.idle) {
		assert.NoError(t, client.Do(t.Context(), "job", 30*time.Second, func(context.Context, *redlock.Lock) error {
			time.Sleep(w.hold)
			return nil
		}), "%+v", w)
	}
	assert.Positive(t, failures.Load(), "%+v", w)
	return <-scraped
}
