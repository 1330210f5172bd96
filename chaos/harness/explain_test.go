package harness_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/report"
)

func TestTheExplanationSaysWhatTheHistoryShows(t *testing.T) {
	brief, long := plan.Span{Min: 5 * ms, Max: 10 * ms}, plan.Span{Min: 150 * ms, Max: 150 * ms}
	for _, test := range []struct {
		name  string
		flaws flaws
		hold  plan.Span
		fault []harness.Fault
		want  string
	}{
		{"no NX", flaws{noNX: true}, brief, nil, `^client-\d acquired the lock .* after client-\d's Acquire had succeeded, although the TTL is 100 ms\. No fault was active\.$`},
		{"an unconditional delete", flaws{deletesAnyKey: true}, brief, nil, `^client-1 called Release after its own lock had ended, while client-2 held the lock\. During that Release, client-1 sent DEL\.`},
		{"overstated validity", flaws{claimsTooMuch: 10 * ms}, brief, nil, `The TTL is 100 ms, but client-1 still acted as the holder`},
		{"an extension that sends nothing", flaws{extendsLocally: true}, long, nil, `'s Extend had succeeded, .* sent no command\.`},
		{"an extension of any key", flaws{extendsAnyKey: true}, brief, nil, `^client-1's Extend succeeded after its lock had expired, while client-2 held the lock\. During that Extend, client-1 sent script \d \(EXISTS, SET\)\.`},
		{"a failed extension that releases", flaws{failedExtendDeletes: true}, long, nil, `Extend failed, .* still reported it as valid\. During that Extend, client-\d sent script \d \(GET, DEL\)\.`},
		{"a slow extension that releases", flaws{failedExtendDeletes: true, slowExtend: 40 * ms}, long, nil, `acquired the lock during client-\d's Extend\. .* \(GET, DEL\)`},
		{"repeated fencing tokens", flaws{constantFences: true}, brief, nil, `fencing token 7`},
		{"a paused holder", flaws{}, plan.Span{Min: 40 * ms, Max: 60 * ms}, []harness.Fault{{Name: "pause-client", At: 50 * ms, For: 300 * ms}}, `overwrote unread .* Its lock had expired .* Faults at the time: pause-client on client-\d\.$`},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := short(test.fault...)
			s.Hold, test.flaws.latency = test.hold, time.Microsecond
			e := simulate(t, harness.Config{Scenario: s, Driver: test.flaws.driver}).Summary.Explanation
			require.NotNil(t, e)
			assert.Regexp(t, test.want, e.Text)
			assert.True(t, slices.IsSortedFunc(e.Steps, func(a, b report.Step) int { return cmp.Compare(a.AtMS, b.AtMS) }))
			assert.Less(t, len(e.Steps), 70)
		})
	}
}

func TestTheExplanationListsCommandsAndRepliesBetweenTheCalls(t *testing.T) {
	s, folder := short(), t.TempDir()
	s.Hold = plan.Span{Min: 5 * ms, Max: 10 * ms}
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{deletesAnyKey: true, latency: time.Microsecond}.driver, Report: folder})
	var rows strings.Builder
	for _, step := range r.Summary.Explanation.Steps {
		if step.Client != 2 {
			rows.WriteString(step.Text + " " + strings.Join(step.Replies, ",") + "\n")
		}
	}
	assert.Regexp(t, `Release begins \nDEL job-1 1,1,1\nRelease succeeds \nAcquire begins \nSET job-1 \w+ NX PX 100 OK,OK,OK\nAcquire succeeds; .*\ntwo holders`, rows.String())
	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.Contains(t, string(page), "<td>DEL job-1</td><td>1</td><td>1</td><td>1</td>")
	assert.Equal(t, 1, strings.Count(string(page), `class="command cited"`))
	assert.Equal(t, "FAIL", r.Summary.Result)
}

func TestAReportDoesNotBlameAFaultOnAnUnusedNode(t *testing.T) {
	folder := t.TempDir()
	r := simulate(t, harness.Config{Scenario: short(harness.Fault{Name: "kill", Nodes: "3", For: 300 * time.Millisecond}), Driver: flaws{nodes: 1, noNX: true}.driver, Report: folder})
	assert.Contains(t, r.Summary.Explanation.Text, "No fault was active")
	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.NotContains(t, string(page), "Preceding fault")
}

func TestARunWithoutAViolationHasNoExplanation(t *testing.T) {
	r := simulate(t, harness.Config{Scenario: short(), Driver: flaws{}.driver})
	assert.Nil(t, r.Summary.Explanation)
	assert.Equal(t, "PASS", r.Summary.Result)
}

func TestThePageOfAPassDescribesTheScenario(t *testing.T) {
	s, folder := short(), t.TempDir()
	s.Description = "Nothing <fails>."
	r := simulate(t, harness.Config{Scenario: s, Driver: flaws{}.driver, Report: folder})
	require.Equal(t, harness.Pass, r.Verdict)

	page, err := os.ReadFile(filepath.Join(folder, report.IndexFile))
	require.NoError(t, err)
	assert.Contains(t, string(page), "Nothing &lt;fails&gt;.")
}
