package cli

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockprom"
)

// serveMetrics serves Prometheus metrics until the program ends, and prints their URL to w. It
// returns the trace that records them.
func serveMetrics(addr string, w io.Writer) (*redlock.Trace, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("-metrics: %w", err)
	}
	registry := prometheus.NewRegistry()
	trace := redlockprom.New(registry, nil).Trace()
	server := &http.Server{Handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), ReadHeaderTimeout: time.Second}
	server.SetKeepAlivesEnabled(false) // idle connection goroutines would be reported as leaks
	go func() { _ = server.Serve(listener) }()
	fmt.Fprintf(w, "metrics: http://%s/metrics\n", listener.Addr())
	return trace, nil
}
