package report_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// An injection is a fault that starts with the run.
type injection struct {
	fault string
	lasts time.Duration
	size  history.FaultSize
}

// configured returns a run of our client with the given faults.
func configured(faults ...injection) report.Run {
	h := &history.History{
		Nodes: 3, Clients: 4, Seed: 9, Backend: "process", MinTTL: 300 * time.Millisecond, MaxTTL: 1500 * time.Millisecond,
		Timeout: 20 * time.Millisecond, Connect: time.Second, RestartGuard: 2 * time.Second, Drift: 0.01, Fencing: true,
		Servers: []string{"Valkey 8.1.1", "Redis 7.0.15", "Valkey 8.1.1"}, Version: "v0.1.0",
		Date: time.Date(2027, 1, 8, 19, 30, 0, 0, time.UTC),
	}
	for _, f := range faults {
		for i := range f.size.Targets {
			h.Events = append(h.Events,
				history.Event{Kind: history.Fault, Fault: f.fault, Node: i + 1, Size: &f.size},
				history.Event{Kind: history.Heal, Fault: f.fault, Node: i + 1, At: f.lasts})
		}
	}
	return report.Run{History: h}
}

// statement returns the text that follows the page's heading "What was tested".
func statement(t *testing.T, page string) string {
	t.Helper()
	_, section, found := strings.Cut(page, "<h2>What was tested")
	require.True(t, found)
	section, _, _ = strings.Cut(section, "<h2")
	text := regexp.MustCompile(`<[^>]*>`).ReplaceAllString(strings.ReplaceAll(section, "</b>", ""), " ")
	return strings.Join(strings.Fields(text), " ")
}

func TestThePageSaysWhatWasTested(t *testing.T) {
	run := configured(
		injection{fault: "kill", lasts: 400 * time.Millisecond, size: history.FaultSize{Targets: 1}},
		injection{fault: "kill", lasts: 900 * time.Millisecond, size: history.FaultSize{Targets: 2}},
		injection{fault: "clock-rate", lasts: 20 * time.Second, size: history.FaultSize{Targets: 3, Rate: 1.009}},
		injection{fault: "clock-jump", lasts: time.Millisecond, size: history.FaultSize{Targets: 1, Holder: true, By: -3 * time.Second}},
		injection{fault: "error-reply", lasts: time.Second, size: history.FaultSize{Targets: 1, Reply: "OOM command not allowed"}},
	)
	run.History.PlanData = []byte(`{"client_rates": [0.995, 1], "network": {"drop_reply": 0.07}}`)

	text := statement(t, publish(t, t.TempDir(), run))
	for _, want := range []string{
		"Nodes 3, with 4 clients",
		"TTL 300 ms to 1.5 s",
		"node timeout 20 ms, connect timeout 1 s, outage retries off",
		"restart guard 2 s, loss guard off, fencing on, drift allowance 1%",
		"Redis 7.0.15 and Valkey 8.1.1, backend process",
		"v0.1.0 Seed 9 Date 2027-01-08 19:30 UTC",
		"clock-jump: 1 node during a hold, by -3 s clock-rate: 3 nodes, at rate 1.009, for 20 s",
		"error-reply: 1 node, OOM, for 1 s",
		"kill: 1 to 2 nodes, for 400 ms to 900 ms, 2 times",
		"7% of replies lost; client clocks at rate 0.995 to 1",
	} {
		assert.Contains(t, text, want)
	}
}

func TestTheOptionsOfAnotherLockAreUnknownAndNotOff(t *testing.T) {
	path, run := t.TempDir(), configured()
	h := run.History
	h.Timeout, h.Connect, h.RestartGuard, h.Fencing = 0, 0, 0, false

	assert.Regexp(t, `Timeouts chosen by the lock.* Guards chosen by the lock`, statement(t, publish(t, path, run)))
	assert.NotContains(t, read(t, path, report.SummaryFile), "guard")
}

func TestTheOptionsThatACommandMayIgnoreAreShownAsARequest(t *testing.T) {
	run := configured()
	run.History.Connect = 0
	assert.Contains(t, statement(t, publish(t, t.TempDir(), run)), "which was asked for fencing, node timeout 20 ms and restart guard 2 s")
}

func TestAnIndexSaysWhatAllButItsAuxiliarySectionsTested(t *testing.T) {
	path := t.TempDir()
	publish(t, filepath.Join(path, "a"), configured(injection{fault: "kill", lasts: time.Second, size: history.FaultSize{Targets: 1}}))
	larger := configured(injection{fault: "kill", lasts: 3 * time.Second, size: history.FaultSize{Targets: 2}})
	larger.History.Nodes, larger.History.MaxTTL, larger.History.RestartGuard = 5, 10*time.Second, 0
	publish(t, filepath.Join(path, "b"), larger)
	publish(t, filepath.Join(path, "c"), configured(injection{fault: "flush", size: history.FaultSize{Targets: 1}}))

	require.NoError(t, report.WriteIndex(path, 0, "", []report.Section{{Folder: "a"}, {Folder: "b"}, {Folder: "c", Auxiliary: true}}))
	text := statement(t, read(t, path, report.IndexFile))
	assert.Regexp(t, `^2 scenarios .*Nodes 3 or 5.* TTL 300 ms to 10 s .*restart guard off or 2 s.* kill: 1 to 2 nodes, for 1 s to 3 s, 2 times$`, text)
	assert.NotContains(t, text, "flush")
}
