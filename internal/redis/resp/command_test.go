package resp_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2/proto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/resp"
)

func TestAddIntAppendsADecimalArgument(t *testing.T) {
	for _, n := range []int64{0, -1, 10, math.MaxInt64, math.MinInt64} {
		c := resp.NewCommand(nil)
		c.Add("px")
		c.AddInt(n)
		c.Add("nx")
		assert.Equal(t, proto.Strings("px", fmt.Sprint(n), "nx"), string(c.Bytes()))
	}
}

// FuzzCommand compares the encoding with that of miniredis, and parses it back.
func FuzzCommand(f *testing.F) {
	f.Add("", "set,\r\n,,\x00\xff,")
	for _, n := range []int{0, 1, 9, 10, 99, 100, 1000} {
		f.Add("earlier command", strings.Repeat("x,", n))
		f.Add("", strings.Repeat("x", n)+",")
	}
	f.Fuzz(func(t *testing.T, prefix, commaTerminated string) {
		args := strings.Split(commaTerminated, ",")
		args = args[:len(args)-1]
		b := resp.AppendCommand([]byte(prefix), args...)
		require.Equal(t, prefix+proto.Strings(args...), string(b))

		b = b[len(prefix):]
		v, size, err := resp.Parse(b)
		if len(b) > resp.MaxSize {
			require.ErrorIs(t, err, resp.ErrTooLarge)
			return
		}
		require.NoError(t, err)
		require.Len(t, b, size)
		elements, ok := v.Tuple(slices.Repeat([]resp.Kind{resp.String}, len(args))...)
		require.True(t, ok)
		for i, arg := range args {
			require.Equal(t, arg, string(elements[i].Data))
		}
	})
}
