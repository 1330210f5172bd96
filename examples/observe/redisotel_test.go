package main

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/extra/redisotel/v9"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// This test is in the examples module so that users of the library do not require redisotel.
func TestRedisotelRecordsTheCommandsOfExistingClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		servers, stop := embedded.Start(3)
		defer stop()
		spans, metrics := tracetest.NewSpanRecorder(), metric.NewManualReader()
		tracers := trace.NewTracerProvider(trace.WithSpanProcessor(spans))
		meters := metric.NewMeterProvider(metric.WithReader(metrics))
		var clients []*redis.Client
		for _, server := range servers {
			rdb := redis.NewClient(server.Options())
			defer rdb.Close()
			require.NoError(t, redisotel.InstrumentTracing(rdb, redisotel.WithTracerProvider(tracers)))
			require.NoError(t, redisotel.InstrumentMetrics(rdb, redisotel.WithMeterProvider(meters)))
			clients = append(clients, rdb)
		}
		client, err := redlock.NewFromClients(clients, nil)
		require.NoError(t, err)

		ctx, parent := tracers.Tracer("test").Start(t.Context(), "job")
		require.NoError(t, client.Do(ctx, "settle", time.Minute, func(context.Context, *redlock.Lock) error {
			synctest.Wait() // wait until the slowest node has the key
			return nil
		}))
		require.NoError(t, client.Shutdown(ctx))

		names := map[string]int{}
		for _, span := range spans.Ended() {
			names[span.Name()]++
			assert.Equal(t, parent.SpanContext(), span.Parent())
			attributes := attribute.NewSet(span.Attributes()...)
			statement, _ := attributes.Value("db.statement")
			assert.Contains(t, statement.AsString(), " settle ")
		}
		assert.Equal(t, map[string]int{"set": 3, "evalsha": 3}, names)
		assert.EqualValues(t, 6, histogramCount(t, metrics, "db.client.connections.use_time"))
	})
}

func histogramCount(t *testing.T, reader metric.Reader, name string) (count uint64) {
	var collected metricdata.ResourceMetrics
	require.NoError(t, reader.Collect(t.Context(), &collected))
	for _, scope := range collected.ScopeMetrics {
		for _, m := range scope.Metrics {
			if histogram, ok := m.Data.(metricdata.Histogram[float64]); ok && m.Name == name {
				for _, point := range histogram.DataPoints {
					count += point.Count
				}
			}
		}
	}
	return count
}
