package doctor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/skew"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// startSkewed returns a fleet, and a Control that changes the clock of its first server.
func startSkewed(t *testing.T, args ...string) (*fleet, *skew.Control) {
	t.Helper()
	skew.Need(t)
	clock, err := skew.New(t.TempDir())
	require.NoError(t, err)
	t.Cleanup(func() { _ = clock.Close() })
	return start(t, process.Config{AppendOnly: true, Env: clock.Env(), Args: args}), clock
}

func TestAClockThatIsWrongIsNamed(t *testing.T) {
	t.Parallel()
	for name, offset := range map[string]time.Duration{"ahead": 5 * time.Minute, "behind": -5 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, clock := startSkewed(t)
			clock.Jump(offset)
			f.yields(t, 0, "warn offset apart")
		})
	}
}

// This is a soak test because doctor needs fast replies to detect a small offset, and to
// distinguish a wrong rate from a jump.
func TestSoakAClockThatIsWrongIsNamed(t *testing.T) {
	soak.Only(t)
	for _, c := range []struct {
		fault  string
		plant  func(*skew.Control)
		status int
		want   string
	}{
		{"ahead", func(c *skew.Control) { c.Jump(5 * time.Second) }, 0, "warn offset apart"},
		{"behind", func(c *skew.Control) { c.Jump(-5 * time.Second) }, 0, "warn offset apart"},
		{"fast", func(c *skew.Control) { c.Set(0, 1.1) }, 78, "fail rate allows"},
		{"slow", func(c *skew.Control) { c.Set(0, 0.9) }, 78, "fail rate allows"},
		{"jumps", func(c *skew.Control) { c.Strobe(500*time.Millisecond, 50*time.Millisecond) }, 78, "fail step jumped"},
	} {
		t.Run(c.fault, func(t *testing.T) {
			f, clock := startSkewed(t)
			f.flags = append(f.flags, "-watch", "1s")
			c.plant(clock)
			f.yields(soak.Begin(t), c.status, c.want)
		})
	}
}
