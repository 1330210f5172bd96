package doctor

import (
	"slices"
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
		{"note persistence note records", "note records", func(m *master) { m.facts["aof_enabled"] = "0" }},
		{"fail restart note records", "note records", func(m *master) { m.facts["aof_enabled"], m.facts["uptime_in_seconds"] = "0", "3" }},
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

// findWithoutAOF returns the finding with that ID for n nodes, of which one has no append-only file.
func findWithoutAOF(t *testing.T, id string, n int, uptime string) finding {
	t.Helper()
	f := healthy(n)
	f.masters[0].facts["aof_enabled"] = "0"
	f.masters[0].facts["uptime_in_seconds"] = uptime

	found := judge(f)
	i := slices.IndexFunc(found, func(x finding) bool { return x.ID == id })
	require.GreaterOrEqual(t, i, 0, levelsAndIDs(found))
	return found[i]
}

// The rule is in "A node that restarts" of docs/runbook.md. Holders repair only three or more nodes.
func TestOneOfThreeOrMoreNodesMayStartAtOnce(t *testing.T) {
	for id, uptime := range map[string]string{"restart": "3", "persistence": "3600"} {
		for _, n := range []int{1, 2} {
			x := findWithoutAOF(t, id, n, uptime)
			assert.Contains(t, x.Fix, "until 1m0s after it stopped", id)
			assert.NotContains(t, x.Fix, "at once", id)
		}

		for _, n := range []int{3, 4, 5} {
			x := findWithoutAOF(t, id, n, uptime)
			assert.NotContains(t, x.Text, "stay down", id)
			assert.Regexp(t, "can start at once.*several nodes.*paused or cut off.*until 1m0s after", x.Fix, id)
		}
	}
}

func TestOnlySeveralNodesCanRestoreARecord(t *testing.T) {
	alone := findWithoutAOF(t, "records", 1, "3600")
	assert.Contains(t, alone.Fix, "appendonly yes")
	assert.NotRegexp(t, "repair|monitor", alone.Fix)

	for _, n := range []int{2, 3} {
		assert.Regexp(t, "appendonly yes.*redlock repair.*status -metrics-file", findWithoutAOF(t, "records", n, "3600").Fix)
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
	require.Equal(t, "fail restart note records", levelsAndIDs(found))
	assert.Contains(t, found[0].Text, "negative uptime of -1h0m0s")

	m.uptime, m.votesAt = -time.Hour, time.Now().Add(time.Hour)
	found = judge(guard(f))
	require.Equal(t, "warn young note records", levelsAndIDs(found))
	assert.Contains(t, found[0].Text, "negative uptime of -1h0m0s")
}
