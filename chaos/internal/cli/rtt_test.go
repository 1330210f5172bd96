package cli

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheDefaultRunFindsNoFalseOutageAtHighRTT(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	folder := t.TempDir()
	s, _, done := parse([]string{"-out", folder}, &out, &out)
	require.False(t, done)
	o, err := s.runHighRTT(t.Context())
	require.NoError(t, err)
	require.Contains(t, out.String(), "up to 45ms")
	require.Equal(t, "high-rtt", summary(t, filepath.Join(folder, "high-rtt")).Plan)
	require.Equal(t, exitPass, o.status, out.String())
}
