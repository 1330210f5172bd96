package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// shownMetrics are the metrics that the example prints. It also prints series whose value is zero,
// because redlock_node_up is 0 for a node that is down.
var shownMetrics = []string{
	"redlock_acquisitions_total", "redlock_extensions_total", "redlock_held", "redlock_lost_total",
	"redlock_node_forgotten_total", "redlock_node_healed_total", "redlock_node_up", "redlock_waiting",
}

// expectedSamples are the samples that the scenario must produce.
var expectedSamples = []string{
	`redlock_acquisitions_total{lock="settle",result="ok"} 1`,
	`redlock_acquisitions_total{lock="settle",result="held"} 1`,
	`redlock_acquisitions_total{lock="settle",result="no_quorum"} 1`,
	`redlock_node_forgotten_total{node="node-3"} 1`,
	`redlock_node_up{node="node-1"} 0`,
	`redlock_node_up{node="node-2"} 0`,
	`redlock_node_up{node="node-3"} 1`,
}

// checkMetrics scrapes url, prints shownMetrics, and returns an error if one of
// expectedSamples is missing.
func checkMetrics(ctx context.Context, out io.Writer, url string) error {
	samples, err := scrape(ctx, url)
	if err != nil {
		return err
	}
	for _, sample := range samples {
		if end := strings.IndexAny(sample, "{ "); end > 0 && slices.Contains(shownMetrics, sample[:end]) {
			fmt.Fprintln(out, sample)
		}
	}
	for _, want := range expectedSamples {
		if !slices.Contains(samples, want) {
			return fmt.Errorf("the metrics lack the sample %s", want)
		}
	}
	return nil
}

// scrape returns the lines that url serves.
func scrape(ctx context.Context, url string) ([]string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return strings.Split(string(body), "\n"), err
}
