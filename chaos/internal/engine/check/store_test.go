package check_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
)

func TestWhichLostUpdatesAreViolations(t *testing.T) {
	for _, test := range []struct {
		story                   string
		lost, stale, violations int
		s                       *story.Story
	}{
		{"one after the other", 0, 0, 0, story.New().Holds(0, 1, "a", 100).Writes(10, 1, "a", 100, 1, 0).Writes(20, 1, "a", 100, 2, 1)},
		{"an update lost between two in time", 1, 0, 1, story.New().
			Holds(0, 1, "a", 100).Holds(10, 2, "b", 100).
			Writes(20, 1, "a", 100, 1, 0).Writes(30, 2, "b", 100, 2, 0)},
		{"the writer was late", 1, 1, 0, story.New().
			Holds(0, 1, "a", 100).Holds(110, 2, "b", 300).
			Writes(120, 2, "b", 300, 1, 0).Writes(130, 1, "a", 100, 2, 0)},
		{"what it overwrote was late", 1, 1, 0, story.New().
			Holds(0, 1, "a", 100).Holds(110, 2, "b", 300).
			Writes(120, 1, "a", 100, 1, 0).Writes(130, 2, "b", 300, 2, 0)},
		{"of two that it overwrote one was late", 1, 1, 1, story.New().
			Holds(0, 1, "a", 100).Holds(110, 2, "b", 300).Holds(110, 3, "c", 300).
			Writes(120, 1, "a", 100, 1, 0).Writes(125, 3, "c", 300, 2, 1).Writes(130, 2, "b", 300, 3, 0)},
		{"late after a release", 1, 1, 0, story.New().
			Holds(0, 1, "a", 100).Releases(20, 1, "a").Holds(30, 2, "b", 100).
			Writes(40, 2, "b", 100, 1, 0).Writes(50, 1, "a", 100, 2, 0)},
		{"late after a crash", 1, 1, 0, story.New().
			Holds(0, 1, "a", 100).Crashes(20, 1).Holds(30, 2, "b", 100).
			Writes(40, 2, "b", 100, 1, 0).Writes(50, 1, "a", 100, 2, 0)},
		{"late by its own account", 0, 1, 0, story.New().Holds(0, 1, "a", 100).Writes(60, 1, "a", 50, 1, 0)},
		{"in the instant of its end", 0, 0, 0, story.New().Holds(0, 1, "a", 100).Writes(100, 1, "a", 100, 1, 0)},
		{"under no lock", 0, 0, 1, story.New().Writes(10, 1, "a", 100, 1, 0)},
		{"before the grant", 0, 0, 1, story.New().Writes(10, 1, "a", 100, 1, 0).Holds(20, 1, "a", 100)},
		{"under another's token", 0, 0, 1, story.New().Holds(0, 1, "a", 100).Writes(10, 2, "a", 100, 1, 0)},
		{"under another lock", 0, 0, 1, story.New().Holds(0, 1, "a", 100).OtherLock().Writes(10, 1, "a", 100, 1, 0)},
		{"a store that lost count", 0, 0, 1, story.New().Holds(0, 1, "a", 100).Writes(10, 1, "a", 100, 1, 0).Writes(20, 1, "a", 100, 3, 2)},
		{"based on the future", 1, 0, 1, story.New().Holds(0, 1, "a", 100).Writes(10, 1, "a", 100, 1, 7)},
		{"no end given", 0, 0, 0, story.New().Holds(0, 1, "a", 100).Writes(10, 1, "a", 0, 1, 0)},
	} {
		t.Run(test.story, func(t *testing.T) {
			d := check.NewIndex(&test.s.History).Store()
			require.Equal(t, test.lost, d.Lost, "lost in\n%v", test.s)
			require.Equal(t, test.stale, d.Stale, "stale in\n%v", test.s)
			require.Equal(t, test.violations, d.Violations.Count, "violations in\n%v\n%v", test.s, d.Violations.List)
		})
	}
}

func TestALostUpdateNamesBothWriters(t *testing.T) {
	s := story.New().
		Holds(0, 1, "a", 100).Holds(10, 2, "b", 100).
		Writes(20, 1, "a", 100, 1, 0).Writes(30, 2, "b", 100, 2, 0)
	f := check.NewIndex(&s.History).Store().Violations.List[0]
	require.Equal(t, []int{2, 1}, f.Clients)
	require.Equal(t, []string{"b", "a"}, f.Tokens)
	require.Equal(t, 20*time.Millisecond, f.From)
	require.Equal(t, 30*time.Millisecond, f.To)
	require.Equal(t, `client-2 wrote version 2 of "job", based on 0, and overwrote version 1 of client-1, both with a valid lock`, f.Text)
}
