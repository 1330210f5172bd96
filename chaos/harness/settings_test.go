package harness_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
)

func TestTheHistoryHasTheTimeoutsThatTheLockUsed(t *testing.T) {
	for _, test := range []struct {
		name              string
		nodes             int
		driver            driver.Driver
		scenario          harness.RedlockOptions
		timeout, retryFor time.Duration
	}{
		{name: "defaults", nodes: 3, driver: harness.Redlock(nil), timeout: 50 * ms, retryFor: 400 * ms},
		{name: "one node", nodes: 1, driver: harness.Redlock(nil), timeout: 1500 * ms, retryFor: 3 * time.Second},
		{
			name: "the driver's options", nodes: 3, driver: harness.Redlock(&redlock.Options{NodeTimeout: 30 * ms, RetryFor: time.Second}),
			timeout: 30 * ms, retryFor: time.Second,
		},
		{
			name: "the scenario's options", nodes: 3, driver: harness.Redlock(&redlock.Options{NodeTimeout: 30 * ms}),
			scenario: harness.RedlockOptions{NodeTimeout: 20 * ms, RetryFor: -1}, timeout: 20 * ms,
		},
		{name: "another lock", nodes: 3, driver: flaws{}.driver, scenario: harness.RedlockOptions{NodeTimeout: 20 * ms}},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := short()
			s.Nodes, s.Redlock = test.nodes, test.scenario
			h := simulate(t, harness.Config{Scenario: s, Driver: test.driver}).History
			assert.Equal(t, test.timeout, h.Timeout)
			assert.Equal(t, test.retryFor, h.RetryFor)
		})
	}
}
