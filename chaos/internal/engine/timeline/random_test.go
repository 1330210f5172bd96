package timeline_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
	"github.com/quorumlock/redlock/chaos/internal/engine/timeline"
)

func TestRandomHistoriesProduceValidReports(t *testing.T) {
	for seed := range uint64(150) {
		t.Logf("seed %d", seed)
		survive(t, reporttest.Anything(seed))
	}
}

func FuzzReport(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) { survive(t, reporttest.Anything(seed)) })
}

func survive(t *testing.T, run report.Run) {
	t.Helper()
	var svg bytes.Buffer
	require.NoError(t, timeline.Write(&svg, run))
	require.False(t, strings.Contains(svg.String(), "NaN") || strings.Contains(svg.String(), "Inf"), "a size that is no number")
	for _, e := range parse(t, svg.Bytes()) {
		require.NotContains(t, e.Attr["width"], "-", "negative sizes are not drawn")
		require.NotContains(t, e.Attr["height"], "-")
	}
	sum := report.Summarize(run)
	require.NoError(t, sum.WriteText(io.Discard))
	var again bytes.Buffer
	require.NoError(t, timeline.Write(&again, run))
	require.True(t, bytes.Equal(svg.Bytes(), again.Bytes()), "the same run is drawn in the same way")
}
