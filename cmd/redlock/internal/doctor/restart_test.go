package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func guard(f *fleet) *fleet {
	f.guard = f.ttl
	for _, m := range f.masters {
		m.facts["uptime"] = collected
	}
	return f
}

func levelsAndIDs(found []finding) string {
	var words []string
	for _, x := range found {
		words = append(words, x.Level, x.ID)
	}
	return strings.Join(words, " ")
}

func TestTheGuardIsRecommendedUntilItIsSet(t *testing.T) {
	for _, c := range []struct {
		without, with string
		plant         func(*master)
	}{
		{"warn fsync", "", func(m *master) { m.facts["config appendfsync"] = "everysec" }},
		{"note persistence", "note records", func(m *master) { m.facts["aof_enabled"] = "0" }},
		{"fail restart", "note records", func(m *master) { m.facts["aof_enabled"], m.facts["uptime_in_seconds"] = "0", "3" }},
		{"warn hidden", "", func(m *master) {
			delete(m.facts, "config appendfsync")
			m.unread["config appendfsync"] = gap{"+config|get", errOmitted}
		}},
	} {
		f := healthy(3)
		c.plant(f.masters[0])
		found := judge(f)
		require.Equal(t, c.without, levelsAndIDs(found))
		assert.Contains(t, found[0].Fix, "-restart-guard", c.without)

		found = judge(guard(f))
		assert.Equal(t, c.with, levelsAndIDs(found), c.without)
		for _, x := range found {
			assert.NotContains(t, x.Fix, "-restart-guard", c.without)
		}
	}
}

func TestYoungNodesAreAWarningOnlyIfTheyLeaveNoQuorum(t *testing.T) {
	for i, c := range []struct{ want, last string }{
		{"note young", "reachable; 1 not voting yet; further node failures tolerated: 0;"},
		{"warn young", "reachable; 2 not voting yet; fingerprint"},
	} {
		f := guard(healthy(3))
		for _, m := range f.masters[:i+1] {
			m.votesAt = time.Date(2026, 6, 30, 2, 0, 31, 0, time.UTC)
		}
		found := judge(f)
		assert.Equal(t, c.want, levelsAndIDs(found))
		assert.NoError(t, verdict(f, found))

		var out strings.Builder
		require.NoError(t, printText(&out, f, found))
		assert.Contains(t, out.String(), "votes from 2026-06-30T02:00:31Z")
		assert.Contains(t, out.String(), c.last)
		require.NoError(t, printJSON(&out, f, found))
		assert.Equal(t, i+1, strings.Count(out.String(), `"votes_at":"2026-06-30T02:00:31Z"`))
	}
}

func TestANegativeUptimeIsNamed(t *testing.T) {
	f := healthy(3)
	m := f.masters[0]
	m.facts["aof_enabled"], m.facts["uptime_in_seconds"] = "0", "-3600"
	found := judge(f)
	require.Equal(t, "fail restart", levelsAndIDs(found))
	assert.Contains(t, found[0].Text, "negative uptime of -1h0m0s")

	m.uptime, m.votesAt = -time.Hour, time.Now().Add(time.Hour)
	found = judge(guard(f))
	require.Equal(t, "warn young note records", levelsAndIDs(found))
	assert.Contains(t, found[0].Text, "negative uptime of -1h0m0s")
}
