package harness

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

// A releasedScenario is a scenario file and the result of loading it in an earlier release.
type releasedScenario struct {
	Shipped  string // the name under which the release ships the file, if it does
	File     string
	Scenario *Scenario  // with defaults applied
	Plan     *plan.Plan // for seed 1
}

// The test data of 301a50e holds its scenario files and a file that uses every key. The data of a
// later release covers the scenarios, keys, spellings and defaults that it added. Never regenerate
// the data, because it is the reference for backward compatibility.
func TestScenarioFilesOfAReleaseKeepTheirMeaning(t *testing.T) {
	for _, commit := range []string{"301a50e", "ed338729", "1bca0070", "f5a19a61", "f63b5ae7", "e03a4d4f"} {
		t.Run(commit, func(t *testing.T) { checkReleasedScenarios(t, "testdata/"+commit+".jsonl") })
	}
}

func checkReleasedScenarios(t *testing.T, file string) {
	data, err := os.Open(file)
	require.NoError(t, err)
	defer data.Close()
	decoder := json.NewDecoder(data)
	decoder.DisallowUnknownFields()
	for decoder.More() {
		var want releasedScenario
		require.NoError(t, decoder.Decode(&want))
		s, err := load(t, want.File)
		require.NoError(t, err, want.File)
		assert.Equal(t, want.Scenario, s.withDefaults(), want.File)
		assert.Equal(t, want.Plan, planOf(t, s, 1), want.File)
		if want.Shipped != "" {
			_, err := Load(want.Shipped)
			assert.NoError(t, err)
		}
	}
}
