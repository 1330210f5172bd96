package doctor_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAScanFindsKeysWithoutAnExpiryOnEveryPage(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.flags = append(f.flags, "-scan")
	f.do(f.servers[0], "EVAL", "for i = 1, 20000 do redis.call('SET', 'locks:job' .. i, 'held', 'EX', 3600) end return 1", "0")
	stuck := []string{"locks:a", "locks:b", "locks:c", "locks:d"}
	for _, key := range stuck {
		f.do(f.servers[0], "SET", key, "held")
	}

	status, found := f.examine()
	assert.Equal(t, 78, status)
	require.Len(t, found, 1)
	for _, key := range stuck {
		assert.Contains(t, found[0].Text, `"`+key+`"`)
	}
}
