// Command observe shows what operators see of a lock: a log, metrics for Prometheus and
// spans of OpenTelemetry.
//
// A server runs a job twice under its lock. The first time a node dies and comes back without
// its data, which the log tells and an alert would. The second time another server has the
// lock. Then two of three nodes are gone.
//
//	go run ./examples/observe
//	curl http://127.0.0.1:9150/metrics        # while it runs, or add -stay
//
// The nodes are inside the process, and nothing needs to be installed.
package main

import (
	"context"
	"errors"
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
	stay := flag.Bool("stay", false, "go on serving the metrics until an interrupt")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Stdout, *address, *stay)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "observe:", err)
		os.Exit(1)
	}
}

// run tells the story on out, and then shows the spans and the metrics.
func run(ctx context.Context, out io.Writer, address string, stay bool) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	registry := prometheus.NewRegistry()
	server := &http.Server{Handler: promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), ReadHeaderTimeout: time.Second}
	defer server.Close()
	go func() { _ = server.Serve(listener) }() // until Close
	url := fmt.Sprintf("http://%s/metrics", listener.Addr())
	fmt.Fprintf(out, "The log; metrics are on %s\n\n", url)

	if err := observe(ctx, out, registry); err != nil {
		return err
	}
	fmt.Fprintf(out, "\nThe metrics without histograms, as curl %s shows them:\n\n", url)
	if err := scrape(ctx, out, url); err != nil {
		return err
	}
	if stay {
		fmt.Fprintf(out, "\nserving %s until an interrupt\n", url)
		<-ctx.Done()
	}
	return nil
}

// observe runs the story, prints its log and spans, and records its metrics in registry.
func observe(ctx context.Context, out io.Writer, registry prometheus.Registerer) error {
	spans := &printer{}
	tracers := trace.NewTracerProvider(trace.WithSyncer(spans))
	// This is all that a program needs.
	hooks := redlock.Traces(
		redlock.LogTrace(newLogger(out)),
		redlockprom.New(registry, &redlockprom.Options{Lock: job}).Trace(),
		redlockotel.New(&redlockotel.Options{TracerProvider: tracers}).Trace(),
	)
	if err := tell(ctx, hooks, tracers.Tracer("observe")); err != nil {
		return err
	}
	if err := tracers.Shutdown(ctx); err != nil {
		return err
	}

	fmt.Fprint(out, "\nThe spans, those of a job together:\n\n")
	spans.print(out)
	return nil
}

// newLogger returns a logger whose lines fit a terminal.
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

// errStory: what was to happen did not.
var errStory = errors.New("the story went another way")
