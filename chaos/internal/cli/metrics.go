package cli

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/quorumlock/redlock/redlockprom"
)

// serveMetrics serves the clients' metrics for Prometheus, until the program ends.
func (s *settings) serveMetrics() error {
	listener, err := net.Listen("tcp", s.metrics)
	if err != nil {
		return fmt.Errorf("-metrics: %w", err)
	}
	registry := prometheus.NewRegistry()
	s.trace = redlockprom.New(registry, nil).Trace()
	server := &http.Server{Handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), ReadHeaderTimeout: time.Second}
	server.SetKeepAlivesEnabled(false) // their goroutines would look like the lock's
	go func() { _ = server.Serve(listener) }()
	fmt.Fprintf(s.err, "metrics: http://%s/metrics\n", listener.Addr())
	return nil
}

// checkMetrics returns an error if the clients do not run in this process, in real time.
func (s *settings) checkMetrics() error {
	if s.metrics != "" && (s.apart || isSimulated(s.backend) || s.matrix && !s.chosen["backend"] || s.plan == quietPlan) {
		return errors.New("-metrics needs in-process clients and a real-time backend")
	}
	return nil
}
