// Command observe shows how to monitor locks with logs, Prometheus metrics and OpenTelemetry
// spans.
//
// A server starts a job three times. During the first run, a node crashes and restarts without
// its data. The second run is skipped because another server holds the lock. The third run
// fails because two of the three nodes are unavailable.
//
//	go run ./examples/observe
//	curl http://127.0.0.1:9150/metrics        # while it runs, or add -stay
//
// The example uses in-memory nodes and needs no Redis server. The last line is PASS (exit
// status 0) if the runs and the metrics are as expected, and FAIL (exit status 1) otherwise.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel/sdk/trace"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockotel"
	"github.com/quorumlock/redlock/redlockprom"
)

func main() {
	address := flag.String("listen", "127.0.0.1:9150", "serve the metrics on this `address`")
	stay := flag.Bool("stay", false, "keep serving the metrics until interrupted")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, *address, *stay)
	stop()
	if err != nil {
		os.Exit(1)
	}
}

// run serves the metrics on address, runs the scenario, and prints its log, spans and metrics
// to out. The last line is the verdict. If stay is true and the scenario passes, run keeps
// serving until ctx is done.
func run(ctx context.Context, out io.Writer, address string, stay bool) (err error) {
	defer func() {
		if err != nil {
			fmt.Fprintln(out, "\nFAIL:", err)
		}
	}()
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return fmt.Errorf("cannot serve the metrics, choose another address with -listen: %w", err)
	}
	registry := prometheus.NewRegistry()
	server := &http.Server{Handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), ReadHeaderTimeout: time.Second}
	defer server.Close()
	go func() { _ = server.Serve(listener) }() // returns when the server is closed
	url := fmt.Sprintf("http://%s/metrics", listener.Addr())

	fmt.Fprint(out, introduction)
	if err := observe(ctx, out, registry); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nMain metrics (%s has all of them):\n\n", url)
	if err := checkMetrics(ctx, out, url); err != nil {
		return err
	}
	if stay {
		fmt.Fprintf(out, "\nServing %s until you press Ctrl-C.\n", url)
	}
	fmt.Fprintln(out, "\nPASS: all three runs ended as expected, and the metrics show every injected fault")
	if stay {
		<-ctx.Done()
	}
	return nil
}

// observe runs the scenario, prints its log and spans, and records its metrics in registry.
func observe(ctx context.Context, out io.Writer, registry prometheus.Registerer) error {
	spans := &printer{}
	tracers := trace.NewTracerProvider(trace.WithSyncer(spans))
	// Pass these hooks as Options.Trace. A program needs no other setup.
	hooks := redlock.Traces(
		redlock.LogTrace(newLogger(out)),
		redlockprom.New(registry, &redlockprom.Options{Lock: job}).Trace(),
		redlockotel.New(&redlockotel.Options{TracerProvider: tracers}).Trace(),
	)
	fmt.Fprint(out, "\nLog:\n\n")
	if err := runScenario(ctx, hooks, tracers.Tracer("observe")); err != nil {
		return err
	}
	if err := tracers.Shutdown(ctx); err != nil {
		return err
	}

	fmt.Fprint(out, "\nSpans, grouped by run:\n\n")
	spans.print(out)
	return nil
}

// newLogger returns a logger with short timestamps, rounded durations and no lock tokens.
func newLogger(out io.Writer) *slog.Logger {
	start := time.Now()
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			switch a.Key {
			case slog.TimeKey:
				return slog.String("at", fmt.Sprintf("%.2fs", a.Value.Time().Sub(start).Seconds()))
			case "token":
				return slog.Attr{}
			}
			if a.Value.Kind() == slog.KindDuration {
				return slog.Duration(a.Key, a.Value.Duration().Round(time.Millisecond))
			}
			return a
		},
	}))
}
