package report_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

func TestTheSummaryBesideAnIndexHasTheVerdictOfTheWholeRun(t *testing.T) {
	path := t.TempDir()
	publish(t, filepath.Join(path, "one"), checked())
	sections := []report.Section{{Title: "First", Folder: "one"}, {Title: "Did not run"}}
	require.NoError(t, report.WriteIndex(path, check.ExitFail, "why", sections))

	assert.JSONEq(t, `{
		"made_by": "github.com/quorumlock/redlock/chaos", "format": 1, "result": "FAIL", "exit": 1, "reason": "why",
		"reports": [{"title": "First", "folder": "one", "result": "PASS", "reason": "the reason"}]
	}`, read(t, path, report.SummaryFile))
}

func TestAnUnfinishedRunDoesNotKeepTheEarlierVerdict(t *testing.T) {
	path := t.TempDir()
	publish(t, path, checked())
	require.NoError(t, report.WriteIndex(path, check.ExitCannotRun, "not finished", nil))
	assert.Contains(t, read(t, path, report.SummaryFile), `"result": "INCONCLUSIVE"`)
}

func TestAnIndexDoesNotReplaceAUsersSummary(t *testing.T) {
	path := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(path, report.SummaryFile), []byte("{}"), 0o600))

	require.ErrorIs(t, report.WriteIndex(path, check.ExitPass, "", nil), report.ErrNotOurs)
	assert.Equal(t, "{}", read(t, path, report.SummaryFile))
	assert.Equal(t, []string{report.SummaryFile}, files(t, path))
}

func TestTheSummaryOfAnIndexDoesNotMakeAUsersFilesReplaceable(t *testing.T) {
	path := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(path, report.StderrFile), []byte("mine"), 0o600))
	require.NoError(t, report.WriteIndex(path, check.ExitCannotRun, "not finished", nil))

	_, err := report.OpenFolder(path)
	assert.ErrorIs(t, err, report.ErrNotOurs)
}
