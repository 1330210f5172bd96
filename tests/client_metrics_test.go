package tests

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A reportCounter is an application's recorder of go-redis metrics. It counts the pools and the
// measurements that go-redis reports.
type reportCounter struct {
	redis.OTelRecorder // a handshake calls none of the remaining methods
	reports            atomic.Int64
}

func (c *reportCounter) RegisterPool(string, redis.Pooler)             { c.reports.Add(1) }
func (c *reportCounter) RegisterPubSubPool(string, redis.PubSubPooler) { c.reports.Add(1) }
func (*reportCounter) UnregisterPool(redis.Pooler)                     {}
func (*reportCounter) UnregisterPubSubPool(redis.PubSubPooler)         {}

func (c *reportCounter) RecordOperationDuration(context.Context, time.Duration, redis.Cmder, int, error, redis.ConnInfo, int) {
	c.reports.Add(1)
}

func (c *reportCounter) RecordPipelineOperationDuration(context.Context, time.Duration, string, int, int, error, redis.ConnInfo, int) {
	c.reports.Add(1)
}

func (c *reportCounter) RecordConnectionCreateTime(context.Context, time.Duration, redis.ConnInfo) {
	c.reports.Add(1)
}

func (c *reportCounter) RecordConnectionWaitTime(context.Context, time.Duration, redis.ConnInfo) {
	c.reports.Add(1)
}

func (c *reportCounter) RecordConnectionClosed(context.Context, redis.ConnInfo, string, error) {
	c.reports.Add(1)
}

func (c *reportCounter) RecordError(context.Context, string, redis.ConnInfo, string, bool, int) {
	c.reports.Add(1)
}

// universalClients has a client of each kind for one embedded server, which is not a Cluster. A Cluster's
// node therefore ends with an error, but only after its handshake.
var universalClients = map[string]func(*redis.Options) redis.UniversalClient{
	"server": func(o *redis.Options) redis.UniversalClient { return redis.NewClient(o) },
	"Cluster": func(o *redis.Options) redis.UniversalClient {
		return redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: []string{o.Addr}, Dialer: o.Dialer, StreamingCredentialsProvider: o.StreamingCredentialsProvider,
		})
	},
	"Sentinel group": func(o *redis.Options) redis.UniversalClient {
		return redis.NewClusterClient(&redis.ClusterOptions{
			Dialer: o.Dialer, StreamingCredentialsProvider: o.StreamingCredentialsProvider,
			ClusterSlots: func(context.Context) ([]redis.ClusterSlot, error) {
				return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: o.Addr}}}}, nil
			},
		})
	},
}

// The recorder is global, so this test must not be parallel.
func TestAClientAddsNothingToTheApplicationsGoRedisMetrics(t *testing.T) {
	for kind, newClient := range universalClients {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				servers, stop := embedded.Start(1)
				defer stop()
				application := closedAtEnd(t, newClient(servers[0].Options()))

				metrics := &reportCounter{}
				redis.SetOTelRecorder(metrics)
				defer redis.SetOTelRecorder(nil)
				before := metrics.reports.Load() // the application's own pools

				client, err := redlock.NewFromUniversal([]redis.UniversalClient{application}, nil)
				require.NoError(t, err)
				defer client.Close()
				for range 3 {
					_ = client.Ping(t.Context())
					servers[0].Down()
					servers[0].Up()
					time.Sleep(time.Second)
				}

				assert.Equal(t, before, metrics.reports.Load())
			})
		})
	}
}
