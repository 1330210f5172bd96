package redisnode

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNewChannelPanicsWithoutRandomBytes(t *testing.T) {
	require.PanicsWithValue(t, "redlock: crypto/rand failed to read random data: no entropy", func() {
		newChannel(func([]byte) (int, error) { return 0, errors.New("no entropy") })
	})
}
