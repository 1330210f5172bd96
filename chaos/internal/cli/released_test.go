package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
)

// The file has the header of a run of that release, and enough events to show every kind and field
// of that run. Never regenerate it.
func TestAHistoryOfAReleaseLoadsWithoutLoss(t *testing.T) {
	const file = "testdata/b99e3e6.jsonl"
	released, err := os.ReadFile(file)
	require.NoError(t, err)
	h, err := history.Decode(bytes.NewReader(released))
	require.NoError(t, err)
	var encoded bytes.Buffer
	require.NoError(t, h.Encode(&encoded))
	for was, is := json.NewDecoder(bytes.NewReader(released)), json.NewDecoder(&encoded); was.More(); {
		var want, got map[string]json.RawMessage
		require.NoError(t, was.Decode(&want))
		require.NoError(t, is.Decode(&got))
		assert.Subset(t, got, want)
	}

	status, out := chaos(t, "-backend", "sim", "-replay", file)
	assert.NotEqual(t, exitCannotRun, status, out)
	assert.Contains(t, out, "plan tickets-sets, seed 1")
}
