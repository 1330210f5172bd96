package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// grantedUntil returns a history in which token "a" is granted with the given deadline,
// after the first nodes have set its key with the given expiries.
func grantedUntil(deadline int, expiries ...int) *story.Story {
	s := story.New().With(watched).Asks(0, 1)
	for i, expiry := range expiries {
		s.Keeps(5, i+1, 1, "a", expiry)
	}
	return s.Holds(10, 1, "a", deadline)
}

func TestADeadlineMustNotBeLaterThanTheExpiryOnAQuorum(t *testing.T) {
	held := func() *story.Story { return grantedUntil(990, 1000, 1000, 1000) }
	extendedOn := func(nodes int) *story.Story {
		s := held()
		for i := range nodes {
			s.Keeps(100, i+1, 1, "a", 1100)
		}
		return s.Holds(105, 1, "a", 1090)
	}
	for _, test := range []struct {
		name  string
		wrong int
		s     *story.Story
	}{
		{"before the expiry", 0, held()},
		{"at the expiry", 0, grantedUntil(1000, 1000, 1000, 1000)},
		{"after the expiry", 1, grantedUntil(1001, 1000, 1000, 1000)},
		{"a minority expires early", 0, grantedUntil(990, 500, 1000, 500, 1000, 1000)},
		{"a majority expires early", 1, grantedUntil(990, 500, 1000, 500, 1000, 500)},
		{"only a minority has the key", 1, grantedUntil(990, 1000, 1000)},
		{"keys without a TTL", 0, grantedUntil(990, 0, 0, 0)},
		{"extended on a quorum", 0, extendedOn(3)},
		{"extended on a minority", 1, extendedOn(2)},
		{"a node shortens the key", 1, held().Keeps(100, 1, 1, "a", 500)},
		{"a node deletes the key", 1, held().Deletes(100, 1, "a", "a")},
		{"a node replaces the key", 1, held().Keeps(100, 1, 2, "b", 1100)},
		{"deleted after the release", 0, held().Releases(90, 1, "a").Deletes(100, 1, "a", "a")},
		{"a node loses its data", 0, held().Keeps(100, 1, 1, "a", 100).Holds(200, 1, "a", 990)},
		{"a lost key does not cover an extension", 1, extendedOn(2).Keeps(50, 3, 1, "a", 50).InOrder()},
		{"nodes are not watched", 0, grantedUntil(990).With(func(h *history.Header) { h.Watched = false })},
		{"real time", 0, grantedUntil(990).With(func(h *history.Header) { h.Exact = false })},
	} {
		t.Run(test.name, func(t *testing.T) {
			found := plancheck.NewChecker(&test.s.Ends(3000, 0).History).Deadlines(&check.Margin{})
			require.Equal(t, test.wrong, found.Count, "%v", test.s)
			for _, f := range found.List {
				require.Equal(t, plancheck.CheckDeadline, f.Check)
			}
		})
	}
}

// executedUntil returns a real-time history in which token "a" is granted with the given deadline, after
// the first nodes have answered writes whose keys can last until the given times.
func executedUntil(deadline int, expiries ...int) *history.History {
	s := story.New().With(func(h *history.Header) { h.Exact = false }).Asks(0, 1)
	for i, expiry := range expiries {
		s.Then(5, history.Event{Kind: history.Executed, Node: i + 1, Client: 1, Token: "a", Until: ms(expiry)})
	}
	return &s.Holds(10, 1, "a", deadline).Ends(3000, 0).History
}

func TestInRealTimeADeadlineIsComparedWithTheWritesThatAQuorumAnswered(t *testing.T) {
	judged := plancheck.Judge(executedUntil(990, 2000, 1000, 993, 500), history.Floors{})
	require.Contains(t, judged.Checks, check.Outcome{Name: "validity", Status: check.Passed, Detail: "the smallest margin in 1 claim was 3 ms"})

	require.Equal(t, 1, plancheck.NewChecker(executedUntil(990, 2000, 1000, 989)).Deadlines(&check.Margin{}).Count, "the third key expires too early")
	require.Equal(t, 1, plancheck.NewChecker(executedUntil(990, 1000, 1000)).Deadlines(&check.Margin{}).Count, "only a minority has answered")
}
