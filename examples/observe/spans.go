package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/trace"
)

// A printer collects spans in order to print them. A real program would export them to its
// collector instead.
type printer struct {
	mu    sync.Mutex
	spans []trace.ReadOnlySpan // guarded by mu
}

// ExportSpans implements trace.SpanExporter.
func (p *printer) ExportSpans(_ context.Context, spans []trace.ReadOnlySpan) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spans = append(p.spans, spans...)
	return nil
}

// Shutdown implements trace.SpanExporter.
func (p *printer) Shutdown(context.Context) error { return nil }

// print prints the spans by start time, each under its parent.
func (p *printer) print(out io.Writer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortStableFunc(p.spans, func(a, b trace.ReadOnlySpan) int { return a.StartTime().Compare(b.StartTime()) })
	for _, root := range p.spans {
		if root.Parent().IsValid() {
			continue
		}
		printSpan(out, "", root)
		for _, s := range p.spans {
			if s.Parent().SpanID() == root.SpanContext().SpanID() {
				printSpan(out, "  ", s)
			}
		}
	}
}

func printSpan(out io.Writer, indent string, s trace.ReadOnlySpan) {
	short := func(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
	fmt.Fprintf(out, "%s%-16s %6v  %s\n", indent, s.Name(), short(s.EndTime().Sub(s.StartTime())), attributes(s.Attributes()))
	for _, e := range s.Events() {
		fmt.Fprintf(out, "%s  at %-6v %s  %s\n", indent, short(e.Time.Sub(s.StartTime())), e.Name, attributes(e.Attributes))
	}
}

func attributes(all []attribute.KeyValue) string {
	var words []string
	for _, a := range all {
		name := strings.TrimPrefix(string(a.Key), "redlock.")
		if name == "elapsed" || name == "remaining" {
			continue
		}
		words = append(words, name+"="+a.Value.String())
	}
	return strings.Join(words, " ")
}
