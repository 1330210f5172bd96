package main

import (
	"io"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

func TestTheLogTheSpansAndTheMetricsReportTheSameEvents(t *testing.T) {
	var out strings.Builder
	registry := prometheus.NewRegistry()
	synctest.Test(t, func(t *testing.T) {
		require.NoError(t, observe(t.Context(), &out, registry))
	})
	server := httptest.NewServer(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	defer server.Close()
	require.NoError(t, checkMetrics(t.Context(), &out, server.URL))
	requireExpectedOutput(t, out.String())
}

func TestScenarioWaitsForASlowHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reported atomic.Bool
		hooks := &redlock.Trace{NodeChanged: func(h redlock.NodeHealth) {
			if h.State == redlock.NodeSuspect {
				time.Sleep(time.Second)
				reported.Store(true)
			}
		}}
		require.NoError(t, runScenario(t.Context(), hooks, noop.Tracer{}))
		require.True(t, reported.Load())
	})
}

func TestSoakTheScenarioInRealTime(t *testing.T) {
	soak.Only(t)
	var out strings.Builder
	timing := soak.Begin(t)
	require.NoError(timing, run(t.Context(), &out, "127.0.0.1:0", false), out.String())
	requireExpectedOutput(timing, out.String())
	require.Regexp(timing, `\nPASS: .*\n$`, out.String())
}

func TestMissingSamplesAreAnError(t *testing.T) {
	server := httptest.NewServer(promhttp.HandlerFor(prometheus.NewRegistry(), promhttp.HandlerOpts{}))
	defer server.Close()
	require.ErrorContains(t, checkMetrics(t.Context(), io.Discard, server.URL), "lack the sample")
}

func TestAnAddressInUseEndsInFail(t *testing.T) {
	server := httptest.NewServer(nil)
	defer server.Close()
	var out strings.Builder
	require.Error(t, run(t.Context(), &out, server.Listener.Addr().String(), false))
	require.Regexp(t, `\nFAIL: .*-listen.*\n$`, out.String())
}

func requireExpectedOutput(t require.TestingT, printed string) {
	for _, want := range []string{
		`level=WARN msg="node had forgotten a key" node=node-3`,
		`redlock_node_forgotten_total{node="node-3"} 1`, `redlock_node_up{node="node-1"} 0`,
		`outcome=held`, `redlock_acquisitions_total{lock="settle",result="held"} 1`, `holder=server-2`,
		`level=ERROR msg="lock not acquired" lock=settle:2026-06-30 outcome=no_quorum`,
		`redlock_acquisitions_total{lock="settle",result="no_quorum"} 1`, `error.type=no_quorum`,
	} {
		require.Contains(t, printed, want)
	}
}
