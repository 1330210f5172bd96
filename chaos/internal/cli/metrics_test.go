package cli

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

type emptyMode struct{}

func (emptyMode) run(context.Context) (outcome, error) { return outcome{}, nil }

func TestMetricsOfClientsAreServed(t *testing.T) {
	var out strings.Builder
	f, err := parse([]string{"-metrics", "127.0.0.1:0"}, console{&out, &out})
	require.NoError(t, err)
	_, err = execute(t.Context(), f, emptyMode{})
	require.NoError(t, err)
	client := redlocktest.NewClient(t, redlocktest.Nodes(3), &redlock.Options{
		Trace: f.backend.setup(nil, 1).Trace, NodeTimeout: time.Minute, ConnectTimeout: time.Minute,
	})
	_, err = client.TryAcquire(t.Context(), "job", time.Hour)
	require.NoError(t, err)
	requireAcquisitionMetrics(t, out.String())
}

// requireAcquisitionMetrics scrapes the URL that the command printed to out.
func requireAcquisitionMetrics(t *testing.T, out string) {
	t.Helper()
	_, url, _ := strings.Cut(out, "metrics: ")
	url, _, _ = strings.Cut(url, "\n")
	answer, err := http.Get(url)
	require.NoError(t, err)
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Regexp(t, `redlock_acquisitions_total{result="ok"} [1-9]`, string(metrics))
}
