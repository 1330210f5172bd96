package token

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
)

const sample = "00000000000000ff0123456789abcdef01234567"

func TestNewValuesHaveARandomTokenAndAnOwner(t *testing.T) {
	v := New("host/1")
	assert.Regexp(t, `^[0-9a-f]{40}/host/1$`, string(v))
	assert.Equal(t, string(v[:40]), v.Token())
	assert.NotEqual(t, v, New("host/1"))
}

func TestOnlyTheLibraryFormatIsValid(t *testing.T) {
	for v, want := range map[Value]bool{
		sample + "/owner":                    true,
		sample + "/":                         true,
		"":                                   false,
		sample:                               false,
		sample + ":owner":                    false,
		sample + "0/owner":                   false,
		Value(strings.ToUpper(sample) + "/"): false,
		Value(sample[:20] + "g" + sample[21:] + "/"): false,
	} {
		assert.Equal(t, want, v.Valid(), "%q", v)
	}
}

func TestOwnersAreNeverMistakenForMarkers(t *testing.T) {
	for owner, stored := range map[string]string{
		"":               "",
		"a ":             "a ",
		"a (finished) b": "a (finished) b",
		"a (finished)":   "a (finished) ",
		"a (finished) ":  "a (finished)  ",
	} {
		v := New(owner)
		assert.Equal(t, stored, string(v[digits+1:]))
		for suffix, want := range map[Value]bool{"": false, node.MarkSuffix: true} {
			got, marker := (v + suffix).Owner()
			assert.Equal(t, owner, got)
			assert.Equal(t, want, marker, "%q", v+suffix)
		}
	}
}

func TestJitterIsDerivedFromTheToken(t *testing.T) {
	for limit, want := range map[time.Duration]time.Duration{-1: 0, 0: 0, 100: 55, 255: 0, 256: 255} {
		assert.Equal(t, want, Value(sample+"/").Jitter(limit), "limit %d", limit)
	}
}

func TestFoundValuesAreSafeToPrint(t *testing.T) {
	for v, want := range map[Value]string{
		sample + "/web":            "web",
		sample + "/web (finished)": "web (finished)",
		sample + "/a\nb":           `"a\nb"`,
		sample + "/":               `value "` + sample + `/"`,
		"other\x00":                `value "other\x00"`,
	} {
		assert.Equal(t, want, Found{v, true}.String())
	}
}

func TestTallyFindsTheMostCommonValue(t *testing.T) {
	a, b, empty := Found{"a", true}, Found{"b", true}, Found{Known: true}
	for _, c := range []struct {
		name  string
		add   []Found
		top   Found
		count int
	}{
		{"unknown values do not count", []Found{{}, {}, a}, a, 1},
		{"an empty value counts", []Found{a, empty, empty}, empty, 2},
		{"the first to reach the count wins a tie", []Found{a, b, b, a}, b, 2},
	} {
		var tally Tally
		for _, f := range c.add {
			tally.Add(f)
		}
		assert.Equal(t, c.top, tally.Top, c.name)
		assert.Equal(t, c.count, tally.Count, c.name)
	}
}
