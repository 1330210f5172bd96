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

func TestResolveCompletesARedirection(t *testing.T) {
	for announced, want := range map[string]string{
		"host:2": "host:2", ":2": "seed:2", "host:0": "host:1", "::1:0": "[::1]:1", "[::1]:0": "[::1]:1", ":0": "seed:0",
	} {
		assert.Equal(t, want, Resolve(announced, "seed:1"), announced)
	}
	assert.Equal(t, ":2", Resolve(":2", ":1"))
}

func TestParseMapReplacesPortZeroUnlessThatHidesAMaster(t *testing.T) {
	for name, c := range map[string]struct{ hosts, ids, want []string }{
		"a lone server":               {hosts: []string{"", ""}, ids: []string{"x", "x"}, want: []string{"seed:1"}},
		"masters on different hosts":  {hosts: []string{"a", "b"}, ids: []string{"x", "y"}, want: []string{"a:1", "b:1"}},
		"masters on one host":         {hosts: []string{"a", "a"}, ids: []string{"x", "y"}, want: []string{"a:0"}},
		"a master without an address": {hosts: []string{"a", ""}, ids: []string{"x", "y"}, want: []string{"a:1", "seed:0"}},
	} {
		var reply []any
		for i, host := range c.hosts {
			reply = append(reply, []any{int64(i), int64(i), []any{host, int64(0), c.ids[i]}})
		}
		m, ok := ParseMap(reply, "seed:1")
		require.True(t, ok, name)
		assert.Equal(t, c.want, m.Masters(), name)
	}
}
