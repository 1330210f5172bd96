package report_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/report"
)

// These files were written by earlier versions of the benchmark, so they must never be regenerated.
func TestDataOfAReleaseCanBeRendered(t *testing.T) {
	for commit, wants := range map[string][]string{
		"b99e3e6":  {"0123456789ab", "A processor, 2 cores", "4,000 (3,900 to 4,100)", "220 us", "[predicted = 2]", "[target >= 0.850x]"},
		"301a50e":  {"f12ed4fe72e7", "Measured with the real client on embedded nodes", "2 checked, 0 wrong"},
		"ed338729": {"ed3387296d9f", "This was a quick run", "1,525 B [target <= 1,024 B]", "4 checked, 1 missed"},
	} {
		released, err := os.ReadFile(filepath.Join("testdata", commit+".json"))
		require.NoError(t, err)
		folder := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(folder, "benchmarks"), 0o777))
		require.NoError(t, os.WriteFile(filepath.Join(folder, "benchmarks", "client.json"), released, 0o666))
		require.NoError(t, report.Render(folder))
		page, err := os.ReadFile(report.Path(folder))
		require.NoError(t, err)
		for _, want := range wants {
			assert.Contains(t, string(page), want, commit)
		}
	}
}
