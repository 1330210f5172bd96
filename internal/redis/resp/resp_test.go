package resp_test

import (
	"bufio"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alicebob/miniredis/v2/proto"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/redis/resp"
)

// A value is a resp.Value that can be compared with ==.
type value struct {
	kind resp.Kind
	n    int64
	data string
}

func valueOf(v resp.Value) value { return value{v.Kind, v.Int, string(v.Data)} }

var validInputs = map[string]value{
	"+OK\r\n":                   {resp.String, 0, "OK"},
	"+\r\n":                     {resp.String, 0, ""},
	"$0\r\n\r\n":                {resp.String, 0, ""},
	"$4\r\n\x00\r\n\xff\r\n":    {resp.String, 0, "\x00\r\n\xff"},
	"-ERR no\r\n":               {resp.Error, 0, "ERR no"},
	"!6\r\nERR no\r\n":          {resp.Error, 0, "ERR no"},
	":-1\r\n":                   {resp.Integer, -1, ""},
	":+7\r\n":                   {resp.Integer, 7, ""},
	":9223372036854775807\r\n":  {resp.Integer, math.MaxInt64, ""},
	":-9223372036854775808\r\n": {resp.Integer, math.MinInt64, ""},
	"_\r\n":                     {resp.Null, 0, ""},
	"$-1\r\n":                   {resp.Null, 0, ""},
	"*-1\r\n":                   {resp.Null, 0, ""},
	"#t\r\n":                    {resp.Other, 0, ""},
	",1.5\r\n":                  {resp.Other, 0, ""},
	"(99999999999999999999\r\n": {resp.Other, 0, ""},
	"=6\r\ntxt:OK\r\n":          {resp.Other, 0, "txt:OK"},
	"~1\r\n:1\r\n":              {resp.Other, 1, ":1\r\n"},
	"%1\r\n+k\r\n:1\r\n":        {resp.Other, 0, "+k\r\n:1\r\n"},
	"*0\r\n":                    {resp.Array, 0, ""},
	"*2\r\n*1\r\n_\r\n:1\r\n":   {resp.Array, 2, "*1\r\n_\r\n:1\r\n"},
	">2\r\n+k\r\n*0\r\n":        {resp.Push, 2, "+k\r\n*0\r\n"},
	"|1\r\n+k\r\n:1\r\n":        {resp.Push, 0, "+k\r\n:1\r\n"},

	// An attribute is not an element of the enclosing array.
	"*1\r\n|1\r\n+k\r\n+v\r\n:1\r\n": {resp.Array, 1, "|1\r\n+k\r\n+v\r\n:1\r\n"},
	"*1\r\n|0\r\n:1\r\n":             {resp.Array, 1, "|0\r\n:1\r\n"},
}

var malformedInputs = []string{
	"\n", "\r\n", "+OK\n", "?1\r\n", "HTTP/1.1 400 Bad Request\r\n",
	":\r\n", ":1x\r\n", ":9223372036854775808\r\n",
	"$-2\r\n", "$?\r\n", "$1\r\nab\r\n", "$1\r\na\n\r", "!-1\r\n",
	"*-2\r\n", "%-1\r\n", ">-1\r\n", "*2\r\n:1\r\nx\r\n",
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func TestParseReturnsOnlyTheFirstValue(t *testing.T) {
	for input, want := range validInputs {
		for _, rest := range []string{"", ":1\r\n", "garbage\n"} {
			v, size, err := resp.Parse([]byte(input + rest))
			require.NoError(t, err, "%q", input+rest)
			assert.Equal(t, want, valueOf(v), "%q", input+rest)
			assert.Equal(t, len(input), size, "%q", input+rest)
		}
	}
}

func TestParseRejectsMalformedInput(t *testing.T) {
	for _, input := range malformedInputs {
		_, _, err := resp.Parse([]byte(input))
		assert.ErrorIs(t, err, resp.ErrMalformed, "%q", input)
	}
}

func TestErrorQuotesOnlyTheStartOfTheInput(t *testing.T) {
	_, _, err := resp.Parse([]byte(strings.Repeat("x", 1000) + "\r\n"))
	require.ErrorContains(t, err, "xxx")
	assert.Less(t, len(err.Error()), 100)
}

func TestSizeLimitIsExact(t *testing.T) {
	line := func(size int) string { return "+" + strings.Repeat("x", size-3) + "\r\n" }
	const depth = resp.MaxSize/4 - 1
	for name, encode := range map[string]func(size int) string{
		"simple string": line,
		"bulk string":   func(size int) string { return bulk(strings.Repeat("x", size-len("$1234567\r\n\r\n"))) },
		"array":         func(size int) string { return "*2\r\n" + line(1000) + line(size-1004) },
		"deep nesting":  func(size int) string { return strings.Repeat("*1\r\n", depth) + line(size-4*depth) },
	} {
		t.Run(name, func(t *testing.T) {
			input := []byte(encode(resp.MaxSize) + ":1\r\n")
			_, size, err := resp.Parse(input)
			require.NoError(t, err)
			assert.Equal(t, resp.MaxSize, size)
			_, _, err = resp.Parse(input[:resp.MaxSize-1])
			assert.ErrorIs(t, err, resp.ErrIncomplete)
			_, _, err = resp.Parse([]byte(encode(resp.MaxSize + 1)))
			assert.ErrorIs(t, err, resp.ErrTooLarge)
		})
	}
}

func TestOversizedLengthIsRejectedBeforeTheBodyArrives(t *testing.T) {
	for _, kind := range "$!=*~>%|" {
		for _, length := range []int64{resp.MaxSize + 1, math.MaxInt64} {
			_, _, err := resp.Parse(fmt.Appendf(nil, "%c%d\r\n", kind, length))
			assert.ErrorIs(t, err, resp.ErrTooLarge, "%c%d", kind, length)
		}
	}
}

func TestParseDoesNotAllocate(t *testing.T) {
	for input := range validInputs {
		b := []byte(input)
		assert.Zero(t, testing.AllocsPerRun(100, func() { _, _, _ = resp.Parse(b) }), "%q", input)
	}
}

func TestTupleRequiresExactlyTheGivenKinds(t *testing.T) {
	for input, want := range map[string][]resp.Value{
		"*2\r\n+a\r\n:7\r\n":       {{Kind: resp.String, Data: []byte("a")}, {Kind: resp.Integer, Int: 7}},
		"*2\r\n:7\r\n+a\r\n":       nil,
		"*2\r\n+a\r\n_\r\n":        nil,
		"*1\r\n+a\r\n":             nil,
		"*3\r\n+a\r\n:7\r\n:8\r\n": nil,
		">2\r\n+a\r\n:7\r\n":       nil,
		":2\r\n":                   nil,
	} {
		v, _, err := resp.Parse([]byte(input))
		require.NoError(t, err)
		got, ok := v.Tuple(resp.String, resp.Integer)
		assert.Equal(t, want, got, "%q", input)
		assert.Equal(t, want != nil, ok, "%q", input)
	}
}

// FuzzParse checks that the result does not depend on how the stream is split: every
// prefix is incomplete until the first value or error, and later bytes change nothing.
func FuzzParse(f *testing.F) {
	for _, input := range slices.Concat(slices.Sorted(maps.Keys(validInputs)), malformedInputs) {
		f.Add([]byte(input))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		input = slices.Clip(input) // an over-read panics
		want, wantSize, wantErr := resp.Parse(input)
		require.LessOrEqual(t, wantSize, len(input))
		require.Equal(t, wantErr == nil, wantSize > 0)
		want.Tuple(resp.String, resp.Integer)
		for end := range min(len(input), 512) + 1 { // the loop takes quadratic time
			v, size, err := resp.Parse(input[:end:end])
			switch {
			case wantErr == nil && end >= wantSize:
				require.NoError(t, err)
				require.Equal(t, valueOf(want), valueOf(v))
				require.Equal(t, wantSize, size)
			case errors.Is(err, resp.ErrMalformed):
				require.ErrorIs(t, wantErr, resp.ErrMalformed)
			case errors.Is(err, resp.ErrTooLarge):
				require.ErrorIs(t, wantErr, resp.ErrTooLarge)
			default:
				require.ErrorIs(t, err, resp.ErrIncomplete)
				require.Zero(t, size)
				require.Zero(t, v)
			}
		}
	})
}

// generate encodes a random value with miniredis, and returns the expected result too.
func generate(random *rand.Rand, text string, depth int) (string, value) {
	switch random.IntN(4 + depth) {
	case 0:
		return proto.String(text), value{resp.String, 0, text}
	case 1:
		n := random.Int() - random.Int()
		return proto.Int(n), value{resp.Integer, int64(n), ""}
	case 2:
		return proto.Error(strconv.Quote(text)), value{resp.Error, 0, strconv.Quote(text)}
	case 3:
		return []string{proto.Nil, proto.NilList, proto.NilResp3}[random.IntN(3)], value{kind: resp.Null}
	}
	elements := make([]string, random.IntN(5))
	for i := range elements {
		elements[i], _ = generate(random, text[random.IntN(len(text)+1):], depth-1)
	}
	n, body := int64(len(elements)), strings.Join(elements, "")
	switch kind := random.IntN(3); {
	case kind == 0:
		return proto.Push(elements...), value{resp.Push, n, body}
	case kind == 1 && n%2 == 0:
		return proto.Map(elements...), value{resp.Other, 0, body}
	default:
		return proto.Array(elements...), value{resp.Array, n, body}
	}
}

func FuzzParseAgreesWithMiniredis(f *testing.F) {
	for seed := range uint64(50) {
		f.Add(seed, "a\r\n$1\r\n")
	}
	f.Fuzz(func(t *testing.T, seed uint64, text string) {
		// At most 4^4 strings of this length stay below MaxSize.
		encoded, want := generate(rand.New(rand.NewPCG(seed, 0)), text[:min(len(text), 512)], 4)
		stream := encoded + text
		first, err := proto.Read(bufio.NewReader(strings.NewReader(stream)))
		require.NoError(t, err)
		v, size, err := resp.Parse([]byte(stream))
		require.NoError(t, err)
		require.Equal(t, first, stream[:size])
		require.Equal(t, want, valueOf(v))
	})
}
