package harness_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/anylock/rules"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// simulateOnBusyMachine judges a run as if the machine had stalled for 21 ms in every second.
func simulateOnBusyMachine(t *testing.T, config harness.Config) (result *harness.Result) {
	t.Helper()
	var stalls []history.Span
	for at := time.Duration(0); at < time.Minute; at += time.Second {
		stalls = append(stalls, history.Span{From: at, To: at + 21*ms})
	}

	synctest.Test(t, func(t *testing.T) {
		var err error
		result, err = harness.SimulateWithStalls(t.Context(), config, stalls...)
		require.NoError(t, err)
	})
	return result
}

func TestAShortStallDoesNotExcuseAKeyThatTheWaitersRenew(t *testing.T) {
	s := short(harness.Fault{Name: "crash-client", At: 100 * ms})
	s.Recovery = 2 * time.Second
	lock := textbook{mistake: waitersRenew, nodeTimeout: 50 * ms, simulated: true}

	r := simulateOnBusyMachine(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: 1})
	assert.Equal(t, harness.Fail, r.Verdict, r.Reason)
	assert.Contains(t, r.Reason, "no grant within 2 s")
	assert.Contains(t, r.Summary.Explanation.Text, "Commands without that value kept resetting the TTL")
}

func TestAShortStallExcusesAKeyThatExpiresWithItsTTL(t *testing.T) {
	s := short(harness.Fault{Name: "crash-client", At: 100 * ms})
	s.TTL = 5 * time.Second
	lock := textbook{mistake: noMistake, nodeTimeout: 50 * ms, simulated: true}

	r := simulateOnBusyMachine(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: 1})
	assert.Equal(t, harness.Inconclusive, r.Verdict, r.Reason)
	assert.Contains(t, r.Reason, "the machine stalled for 21 ms; no grant within")
	assert.NotContains(t, r.Summary.Explanation.Text, "resetting")
}

func TestTheExplanationNamesTheNodesToWhichALockDidNotReconnect(t *testing.T) {
	s := short(harness.Fault{Name: "kill", At: 100 * ms, For: 100 * ms, Nodes: "1,2"})
	lock := textbook{mistake: neverReconnects, nodeTimeout: 50 * ms, simulated: true}

	r := simulate(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: 1})
	require.Equal(t, harness.Fail, r.Verdict, r.Reason)
	assert.Contains(t, r.Summary.Explanation.Text, "client-1 no longer asked nodes 1 and 2, which had no fault. A lock must reconnect")
}

func TestTheRuleNamesASeparateExpiryEvenIfItsKeyBlocksTheLock(t *testing.T) {
	// The restart frees the lock, and the client of the next SETNX never gets its replies.
	s := short(
		harness.Fault{Name: "kill", At: time.Second, For: 100 * ms, Nodes: "all"},
		harness.Fault{Name: "drop-reply", At: 1050 * ms, For: 800 * ms, Nodes: "all"},
		harness.Fault{Name: "crash-client", At: 1700 * ms, Clients: "all"},
	)
	s.Duration = 2 * time.Second
	lock := textbook{mistake: separateExpiry, nodeTimeout: time.Second, simulated: true}

	r := simulate(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: 1})
	require.Contains(t, r.Summary.Explanation.Text, "has no TTL")
	wrongLock{rule: rules.Expiry, evidence: `set its TTL in a separate PEXPIRE`}.assertBlamed(t, []rules.Run{runOf(r)})
}

func TestTheExplanationMarksADelayedCommand(t *testing.T) {
	lock := textbook{mistake: overwritingExtension, variant: checksValidity, nodeTimeout: 50 * ms, simulated: true}
	r := simulate(t, harness.Config{Scenario: shipped(t, "late-requests"), Driver: lock.driver, Seed: 1})
	require.NotNil(t, r.Summary.Explanation)

	hasStep := func(end string) bool {
		return slices.ContainsFunc(r.Summary.Explanation.Steps, func(s report.Step) bool { return strings.HasSuffix(s.Text, end) })
	}
	assert.True(t, hasStep(" PX 2000 (sent 1.4 s earlier)"), "the delayed extension")
	assert.True(t, hasStep(" NX PX 2000"), "an acquisition that was on time")
}

func TestAPassCountsTheGrantsThatHadNoValidity(t *testing.T) {
	s := short(harness.Fault{Name: "slow", At: 100 * ms, For: 200 * ms, By: 110 * ms, Nodes: "1"})
	s.Duration = time.Second
	lock := textbook{mistake: grantsWithoutValidity, nodeTimeout: time.Second, simulated: true}

	r := simulate(t, harness.Config{Scenario: s, Driver: lock.driver, Seed: 1})
	expired := 0
	for _, e := range r.History.Events {
		if strings.Contains(e.Text, "no validity left") {
			expired++
		}
	}
	require.Positive(t, expired)
	assert.Equal(t, harness.Pass, r.Verdict)
	assert.Regexp(t, fmt.Sprintf(`^no violation; %d acquire calls? succeeded with no validity left`, expired), r.Reason)
}
