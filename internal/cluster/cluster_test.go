package cluster

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseMapCompletesTheAddresses(t *testing.T) {
	m, ok := ParseMap([]any{
		[]any{int64(0), int64(9), []any{nil, int64(1), "null"}, []any{"::1", int64(2), "v6", []any{"hostname", "x"}}},
		[]any{int64(10), int64(Slots - 1), []any{"", int64(3), "empty"}},
	}, "seed:1")
	require.True(t, ok)
	assert.Equal(t, []string{"seed:1", "seed:3"}, m.Masters())
	assert.Equal(t, map[string]string{"seed:1": "null", "[::1]:2": "v6", "seed:3": "empty"}, m.Servers())
}

func TestParseMapRejectsAMalformedRange(t *testing.T) {
	server := []any{"host", int64(1), "id"}
	for _, r := range [][]any{
		nil, {int64(0), int64(1)}, {"0", int64(1), server}, {int64(-1), int64(1), server}, {int64(0), int64(Slots), server}, {int64(0), int64(1), "host"},
	} {
		_, ok := ParseMap([]any{r}, "seed:1")
		assert.False(t, ok, r)
	}
}
