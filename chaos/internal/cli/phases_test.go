package cli

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
)

func TestTheDefaultRunHasOnePageEvenIfPhase1Fails(t *testing.T) {
	t.Parallel()
	maker, _ := plan.Named("restart-forget")
	p := maker.Make(1, 3)
	p.Class, p.Breaks = history.InModel, "" // makes its overlaps violations
	s := &settings{out: io.Discard, err: io.Discard, backend: "sim", seed: 1, nodes: 3, folder: t.TempDir()}
	o, err := s.runPhases(t.Context(), &p, nil)
	require.NoError(t, err)
	require.Equal(t, exitFail, o.status)
	require.Equal(t, s.folder, o.report)
	page, err := os.ReadFile(filepath.Join(s.folder, report.IndexFile))
	require.NoError(t, err)
	require.Regexp(t, `(?s)<h1>FAIL</h1>\s*<p>two clients held the same lock.*FAIL.*Phase 1a.*skipped.*Phase 1b.*skipped.*Phase 2`+
		`.*failed</b></td><td>mutual exclusion.*<svg.*href="restart-forget/history.jsonl"`, string(page))
}
