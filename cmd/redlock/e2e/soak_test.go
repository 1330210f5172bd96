package e2e_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// The first extension detects the loss after 3 s, long before the lease would end.
func TestSoakJobOfALockThatIsTakenAwayIsEndedAtOnce(t *testing.T) {
	soak.Only(t)
	masters := start(t)
	timing, began := soak.Begin(t), time.Now()
	c := masters.command(t, "run", "-ttl", "9s", "-node-timeout", "200ms", "lock", "sh", "-c", exitOnTerm).start()
	c.awaitJob(timing)
	masters.overwriteLock(t)
	assert.Equal(t, 76, c.end())
	assert.Less(timing, time.Since(began), 6*time.Second)
}

// The grace period is reserved from the TTL, so a longer grace period requires earlier extensions.
func TestSoakExtensionsComeSoonerTheLongerTheGrace(t *testing.T) {
	soak.Only(t)
	masters := start(t)
	result := filepath.Join(t.TempDir(), "result")
	c := masters.command(t, "run", "-ttl", "2s", "-node-timeout", "200ms", "-grace", "700ms", "-result", result, "lock", "sleep", "1.6")
	timing := soak.Begin(t)
	assert.Equal(timing, 0, c.run())
	var got struct{ Extensions int }
	require.NoError(t, json.Unmarshal([]byte(read(t, result)), &got))
	assert.Greater(timing, got.Extensions, 2, "every 0.4 s, and not every third of the TTL")
}

func TestSoakNoKeyIsLeftOnAnyNode(t *testing.T) {
	soak.Only(t)
	masters := start(t)
	for args, want := range map[string]int{
		"run lock true":                    0,
		"run lock false":                   1,
		"run -timeout 10ms lock sleep 600": 124,
		"once -keep 1h lock true":          0,
	} {
		timing := soak.Begin(t)
		assert.Equal(t, want, masters.command(t, strings.Fields(args)...).run(), args)
		require.Zero(timing, masters.holds(t, "lock"), args)
	}
	for range 50 {
		timing := soak.Begin(t)
		signalAroundAcquisition(t, masters)
		require.Zero(timing, masters.holds(t, "lock"))
	}
}

// This is a soak test because redlock waits only one second for its guard process to exit.
func TestSoakANestedInvocationLeavesNoGuardBehind(t *testing.T) {
	soak.Only(t)
	masters, program := start(t), build(t)
	for range 20 {
		c := masters.command(t, "run", "outer", program, "once", "-keep", "1h", "step", "true")
		assert.Zero(t, c.run())
		assert.Empty(t, c.errors())
	}
}
