package command_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/command"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
)

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o777))
	require.NoError(t, os.WriteFile(path, []byte(content), 0o666))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

// folderWithReport returns a new folder that holds the report of a run.
func folderWithReport(t *testing.T) string {
	t.Helper()
	folder := t.TempDir()
	status, _, progress := run(t, measures(3), "-out", folder)
	require.Equal(t, command.AsPredicted, status, progress)
	return folder
}

func TestAFileThatIsNotFromAReportIsRefusedBeforeTheRun(t *testing.T) {
	for _, c := range []struct {
		file, content string
		inReport      bool // the folder also has a report
	}{
		{file: "benchmarks.md", content: "# Benchmarks\n"},
		{file: "benchmarks.md", content: "# Benchmark report\n\nOur own figures.\n", inReport: true},
		{file: "benchmarks/client.json", content: `{"command": "wrk"}`},
		{file: "benchmarks/client-throughput.png", content: "a picture"},
		{file: "benchmarks/client-architecture.png", content: "a picture", inReport: true},
	} {
		folder := t.TempDir()
		if c.inReport {
			folder = folderWithReport(t)
		}
		path := filepath.Join(folder, c.file)
		writeFile(t, path, c.content)

		for _, flag := range []string{"-out", "-render"} {
			status, _, progress := run(t, measures(3), flag, folder)
			assert.Equal(t, command.NotMeasured, status, flag, c.file)
			assert.Contains(t, strings.Join(strings.Fields(progress), " "), "is not part of a benchmark report")
			assert.NotContains(t, progress, "measuring")
			assert.Equal(t, c.content, readFile(t, path))
		}
	}
}

func TestAFileThatAppearsDuringTheRunIsKept(t *testing.T) {
	folder := t.TempDir()
	status, _, _ := run(t, func(ctx context.Context, e *scenario.Env) error {
		writeFile(t, report.Path(folder), "notes")
		return measures(3)(ctx, e)
	}, "-out", folder)

	assert.Equal(t, command.NotMeasured, status)
	assert.Equal(t, "notes", readFile(t, report.Path(folder)))
}

func TestAReportFromAWindowsCheckoutIsUpdatedBesideOtherFiles(t *testing.T) {
	folder := folderWithReport(t)
	for _, file := range []string{"benchmarks.md", "benchmarks/client.json"} {
		path := filepath.Join(folder, file)
		writeFile(t, path, strings.ReplaceAll(readFile(t, path), "\n", "\r\n"))
	}
	other := filepath.Join(folder, "benchmarks", "client.txt") // named like the run, but not a part of the report
	writeFile(t, other, "notes")

	status, _, progress := run(t, measures(3), "-out", folder, "-update")
	assert.Equal(t, command.AsPredicted, status, progress)
	assert.Contains(t, readFile(t, report.Path(folder)), "from a separate run")
	assert.Equal(t, "notes", readFile(t, other))
}

func TestAChartOfAnEarlierVersionIsRemoved(t *testing.T) {
	folder := folderWithReport(t)
	chart := filepath.Join(folder, "benchmarks", "client-gone.png")
	writeFile(t, chart, "a picture")
	writeFile(t, report.Path(folder), readFile(t, report.Path(folder))+"![Gone](benchmarks/client-gone.png)\n")

	status, _, progress := run(t, measures(3), "-out", folder)
	assert.Equal(t, command.AsPredicted, status, progress)
	assert.NoFileExists(t, chart)
}
