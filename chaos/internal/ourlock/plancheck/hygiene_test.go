package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestAKeyFoundAfterItsCleanupLimitIsAnOrphan(t *testing.T) {
	lost := func() *story.Story { return prompt().Asks(5000, 1).Holds(5010, 1, "a", 9950).Loses(8950, 1, "a") }
	for _, test := range []struct {
		story              string
		orphans, lingering int
		s                  *story.Story
	}{
		{"in its time", 0, 1, story.New().Calm(2000).Finds(3010, 1, "x", 3100)},
		{"after its time", 1, 0, story.New().Calm(2000).Finds(3011, 1, "x", 3100)},
		{"before Calm", 0, 0, story.New().Finds(1900, 1, "x", 3100).Calm(2000)},
		{"without Calm", 0, 0, story.New().Finds(9000, 1, "x", 9100)},
		{"still held", 0, 0, story.New().Asks(0, 1).Holds(10, 1, "x", 4000).Calm(2000).Finds(3500, 1, "x", 3600)},
		{"after a heal", 0, 1, story.New().Fault(0, "kill", 1, 0).Calm(2000).Healed(2500).Finds(3510, 1, "x", 3600)},
		{"long after a heal", 1, 0, story.New().Fault(0, "kill", 1, 0).Calm(2000).Healed(2500).Finds(3511, 1, "x", 3600)},
		{"after a crash", 0, 1, story.New().Calm(2000).Crashes(2500, 1).Finds(3510, 1, "x", 3600)},
		{"after it was delivered", 0, 1, story.New().Calm(2000).Keeps(3000, 1, 1, "x", 4000).Finds(3900, 1, "x", 4000)},
		{"long after it was delivered", 1, 0, story.New().Calm(2000).Keeps(3000, 1, 1, "x", 4000).Finds(4011, 1, "x", 4100)},
		{"delivered elsewhere", 1, 0, story.New().Calm(2000).Keeps(3000, 2, 1, "x", 4000).Finds(3900, 1, "x", 4000)},

		// On a reliable network, a key must be deleted within NodeTimeout + 1 s, even if its TTL is
		// longer.
		{"being undone", 0, 1, prompt().Calm(9000).Finds(10049, 1, "x", 11000)},
		{"should have been undone", 1, 0, prompt().Calm(9000).Finds(10050, 1, "x", 11000)},
		{"doubled, and queued again", 0, 1, prompt().With(func(h *history.Header) { h.Prompt = false }).Calm(9000).Finds(10050, 1, "x", 11000)},
		{"not reliable", 0, 1, story.New().With(longTTL).Calm(9000).Finds(10050, 1, "x", 11000)},
		{"a fault shortly before", 0, 1, prompt().Fault(4000, "kill", 1, 0).Heals(5000, "kill", 1, 0).Calm(9000).Finds(10050, 1, "x", 11000)},
		{"a fault long before", 1, 0, prompt().Fault(3000, "kill", 1, 0).Heals(3900, "kill", 1, 0).Calm(9000).Finds(10050, 1, "x", 11000)},
		{"never released", 0, 1, lost().Calm(9000).Finds(10050, 1, "a", 10100)},
		{"never released, a TTL later", 1, 0, lost().Calm(9000).Finds(14050, 1, "a", 15000)},
		{"released after its loss", 1, 0, lost().Released(8990, history.IsLost, 8980).Calm(9000).Finds(10050, 1, "a", 10100)},
		{"a crash shortly before", 0, 1, prompt().Crashes(5000, 1).Calm(9000).Finds(10050, 1, "x", 11000)},
	} {
		t.Run(test.story, func(t *testing.T) {
			d := plancheck.NewChecker(&test.s.History).Hygiene()
			require.Equal(t, test.orphans, d.Orphans.Count, "%v", test.s)
			require.Equal(t, test.lingering, d.Lingering, "%v", test.s)
		})
	}
}

func TestForeignKeysAndKeysWithoutTTLAndGoroutines(t *testing.T) {
	s := story.New().
		Keeps(10, 1, 1, "a", 1000).Keeps(20, 2, 1, "a", 0).
		Deletes(30, 1, "a", "a").Deletes(40, 2, "a", "b").
		Finds(50, 3, "c", 0).
		Ends(100, 3)
	d := plancheck.NewChecker(&s.History).Hygiene()
	require.Equal(t, 1, d.Foreign.Count)
	require.Equal(t, []string{"a", "b"}, d.Foreign.List[0].Tokens)
	require.Equal(t, 2, d.WithoutTTL.Count)
	require.Equal(t, 3, d.Goroutines)
}
