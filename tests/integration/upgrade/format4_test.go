package upgrade

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// attemptTests run the current version together with a release that supports periods but ignores
// attempt records.
var attemptTests = map[string]func(t *testing.T, c *cluster, old, current version){
	"status shows old records":               testStatusOfOldRecords,
	"a skip stops old clients":               testSkipStopsOldClients,
	"the attempt limit stops old clients":    testLimitStopsOldClients,
	"an old unlock lets a period run again":  testOldUnlockAllowsARerun,
	"an old success follows a newer failure": testOldSuccessAfterAFailure,
}

// today returns the flags of a daily schedule whose next boundary is at least 11 hours away, and
// the ID of its current period.
func today() (flags []string, id string) {
	now := time.Now().UTC()
	return []string{"-period", "day", "-offset", fmt.Sprint(now.Hour()-12, "h")}, now.Format(time.DateOnly)
}

// with returns flags followed by the words of line.
func with(flags []string, line string) []string { return slices.Concat(flags, strings.Fields(line)) }

// latestPeriod returns "STATE by OWNER" for the first period that "redlock status" lists for one
// job.
func (c *cluster) latestPeriod(v version, wantStatus int, args ...string) string {
	c.t.Helper()
	var report struct {
		Jobs []struct {
			Periods []struct{ State, Owner string }
		}
	}
	output := c.runCLI(v, wantStatus, "status", append([]string{"-json"}, args...)...)
	require.NoError(c.t, json.NewDecoder(strings.NewReader(output)).Decode(&report), output)
	require.Len(c.t, report.Jobs, 1)
	require.NotEmpty(c.t, report.Jobs[0].Periods)
	return report.Jobs[0].Periods[0].State + " by " + report.Jobs[0].Periods[0].Owner
}

// deleteRecord deletes a record with the "redlock unlock" command of version v.
func (c *cluster) deleteRecord(v version, name string) {
	c.t.Helper()
	var value string
	require.Eventually(c.t, func() bool {
		value = c.nodes[0].Get(c.t.Context(), keyPrefix+name).Val()
		return value != ""
	}, hangTimeout, pollInterval)
	c.runCLI(v, 0, "unlock", "-token", value, "-yes", "-reason", "test", name)
}

func testStatusOfOldRecords(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(old, 0, "once", with(daily, "job true")...)
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0))
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0, with(daily, "job")...))

	c.runCLI(old, 1, "once", with(daily, "-keep-failed bad false")...)
	assert.Equal(t, "failed by "+old.name, c.latestPeriod(current, 1, "bad"))
	if old.once != "" {
		c.run(0, c.goOnceLine(old, with(daily, "-for "+id+" go true")...))
		assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0, "go"))
	}
}

func testSkipStopsOldClients(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(current, 0, "skip", append(with(daily, "-for "+id+" job -reason"), "\"it\"\nfailed")...)
	c.runCLI(old, 0, "once", with(daily, "job false")...)
	if old.once != "" {
		c.run(0, c.goOnceLine(old, with(daily, "-for "+id+" job false")...))
	}
	assert.Equal(t, "skipped by current", c.latestPeriod(current, 0, "job"))

	c.deleteRecord(old, "job#done:"+id)
	c.runCLI(current, 1, "once", with(daily, "job false")...)
}

func testLimitStopsOldClients(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(current, 1, "once", with(daily, "-max-attempts 1 job false")...)
	c.runCLI(old, statusRecordedFailure, "once", with(daily, "job true")...)
	if old.once != "" {
		assert.Contains(t, c.run(1, c.goOnceLine(old, with(daily, "-for "+id+" job true")...)), "recorded as failed")
	}
}

func testOldUnlockAllowsARerun(t *testing.T, c *cluster, old, current version) {
	daily, id := today()
	c.runCLI(current, 0, "once", with(daily, "job true")...)
	c.deleteRecord(old, "job#done:"+id)
	c.runCLI(current, 1, "once", with(daily, "job false")...)
	assert.Equal(t, "failed by current", c.latestPeriod(current, 1, "job"))
}

func testOldSuccessAfterAFailure(t *testing.T, c *cluster, old, current version) {
	daily, _ := today()
	c.runCLI(current, 1, "once", with(daily, "job false")...)
	c.runCLI(old, 0, "once", with(daily, "job true")...)
	c.runCLI(current, 0, "once", with(daily, "job false")...)
	assert.Equal(t, "done by "+old.name, c.latestPeriod(current, 0, "job"))
}
