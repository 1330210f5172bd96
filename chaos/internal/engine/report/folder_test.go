package report_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
	"github.com/quorumlock/redlock/chaos/internal/engine/report/reporttest"
)

func files(t *testing.T, path string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(path)
	require.NoError(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func timeline(w io.Writer, _ report.Run) error {
	_, err := io.WriteString(w, "<html></html>")
	return err
}

func TestAReportIsAFolder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "deep", "out")
	folder, err := report.OpenFolder(path)
	require.NoError(t, err)
	run := reporttest.Kleppmann()
	_, err = folder.Write(run, timeline)
	require.NoError(t, err)
	assert.Equal(t, []string{"history.jsonl", "index.html", "summary.json", "timeline.svg"}, files(t, path))

	written, err := os.Open(filepath.Join(path, report.HistoryFile))
	require.NoError(t, err)
	defer written.Close()
	h, err := history.Decode(written)
	require.NoError(t, err)
	assert.Equal(t, run.History, h)

	var sum report.Summary
	content, err := os.ReadFile(filepath.Join(path, report.SummaryFile))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(content, &sum))
	assert.Equal(t, "node-clock-jump", sum.Plan)
	assert.Equal(t, run.History.Hash(), sum.History)
	assert.Len(t, sum.Findings, 2)

	svg, err := os.ReadFile(filepath.Join(path, report.TimelineFile))
	require.NoError(t, err)
	assert.Equal(t, "<html></html>", string(svg))
}

func TestAReportReplacesAnEarlierOne(t *testing.T) {
	path := t.TempDir()
	folder, err := report.OpenFolder(path)
	require.NoError(t, err)
	_, err = folder.Write(reporttest.Kleppmann(), timeline)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(path, "timeline.svg.part"), nil, 0o600)) // left by an interrupted run
	require.NoError(t, os.WriteFile(filepath.Join(path, "porcupine.html"), nil, 0o600))    // written by af76f842
	folder, err = report.OpenFolder(path)
	require.NoError(t, err)
	sum, err := folder.Write(reporttest.Calm(), timeline)
	require.NoError(t, err)
	assert.Equal(t, "calm", sum.Plan)
	assert.Equal(t, []string{"history.jsonl", "index.html", "summary.json", "timeline.svg"}, files(t, path), "no page of another run")
}

func TestAFailedReportHasNoSummary(t *testing.T) {
	path := t.TempDir()
	folder, err := report.OpenFolder(path)
	require.NoError(t, err)
	_, err = folder.Write(reporttest.Kleppmann(), timeline)
	require.NoError(t, err)
	broken := errors.New("broken")
	_, err = folder.Write(reporttest.Calm(), func(io.Writer, report.Run) error { return broken })
	require.ErrorIs(t, err, broken)
	assert.ErrorContains(t, err, filepath.Join(path, "timeline.svg"))
	assert.NotContains(t, files(t, path), "summary.json")
	assert.NotContains(t, files(t, path), "index.html")
	_, err = report.OpenFolder(path)
	require.NoError(t, err, "it is still ours")
}

func TestAFolderWithOtherFilesIsLeftAlone(t *testing.T) {
	for name, content := range map[string]string{
		"notes.txt":      "mine",
		"summary.json":   `{"plan": "world domination"}`,
		"history.jsonl":  `{"line": 1}`,
		"timeline.svg":   "<svg/>",
		"porcupine.html": "<html>",
		"index.html":     "<html>",
		"stderr.txt":     "mine",
		".git":           "gitdir: elsewhere",
	} {
		path := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(path, name), []byte(content), 0o600))
		_, err := report.OpenFolder(path)
		require.ErrorIs(t, err, report.ErrNotOurs, name)
		assert.ErrorContains(t, err, path)
		assert.Equal(t, []string{name}, files(t, path))
	}
	path := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(path, "summary.json"), 0o700))
	_, err := report.OpenFolder(path)
	require.ErrorIs(t, err, report.ErrNotOurs)
}

func TestWriteRefusesAFolderThatGainedOtherFilesAfterOpen(t *testing.T) {
	path := t.TempDir()
	folder, err := report.OpenFolder(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(path, "timeline.svg"), []byte("mine"), 0o600))
	_, err = folder.Write(reporttest.Calm(), timeline)
	require.ErrorIs(t, err, report.ErrNotOurs)
	assert.Equal(t, []string{"timeline.svg"}, files(t, path))
}

func TestOpenFolderRejectsAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	_, err := report.OpenFolder(path)
	assert.ErrorContains(t, err, path)
}
