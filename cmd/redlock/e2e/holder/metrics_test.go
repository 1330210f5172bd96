package holder_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestForcedUnlocksAreCounted(t *testing.T) {
	f := newFleet(t, 3)
	file := filepath.Join(t.TempDir(), "unlock.prom")
	counted := func() string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	for _, want := range []string{"_total 1\n", "_total 2\n"} {
		status, _, _ := f.unlock(f.crashed(time.Hour), "-metrics-file", file)
		require.Zero(t, status)
		assert.Contains(t, counted(), want)
	}
	before := counted()
	status, _, _ := f.unlock(f.crashed(time.Hour)[:40]+"/somebody", "-metrics-file", file)
	assert.Zero(t, status, "already gone")
	assert.Equal(t, before, counted())
}
