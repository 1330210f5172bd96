package check_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// Reports store these values, so they must not follow a change of their names.
func TestTheStoredValuesOfVerdictsAndFindingsStayTheSame(t *testing.T) {
	verdicts, err := json.Marshal([]check.Verdict{check.AsPromised, check.Violation, check.UnsafeDetected, check.Unexpected, check.InconclusiveRun})
	require.NoError(t, err)
	require.JSONEq(t, `["as promised", "violation", "unsafe by design, detected", "UNEXPECTED: nothing was detected", "proved nothing"]`, string(verdicts))

	finding, err := json.Marshal(check.Finding{Check: check.CheckOverlap})
	require.NoError(t, err)
	require.JSONEq(t, `{"check": "belief overlap", "from": 0, "to": 0, "text": ""}`, string(finding))
}
