package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

func TestCallsAreCountedByTheirResult(t *testing.T) {
	s := story.New().Asks(0, 1).Holds(10, 1, "a", 500).
		Asks(60, 3).Fails(70, 3, history.NoQuorum, 0).
		Asks(80, 2).Fails(90, 2, history.Context, 0)

	stats := plancheck.Judge(&s.History, history.Floors{}).Stats
	require.Equal(t, 3, stats.Attempts)
	require.Equal(t, 1, stats.Grants)
}

func TestTheMinimumActivityIncludesTheFeaturesOfOurClient(t *testing.T) {
	s := story.New().Asks(0, 1).Holds(10, 1, "a", 500).Extends(100, history.OK, 90)
	floors := history.Floors{Grants: 2, Crashes: 3, LossesWhileHeld: 4, Extensions: 5, Renewals: 6, Heals: 7, Returns: 8}

	require.Equal(t, []string{
		"too few grants (1, need 2)",
		"too few recoveries from a holder's crash (0, need 3)",
		"too few data losses while a lock was held (0, need 4)",
		"too few manual extensions (0, need 5)",
		"too few keep-alive renewals (1, need 6)",
		"too few repaired keys (0, need 7)",
		"too few nodes reused after a fault (0, need 8)",
	}, plancheck.Judge(&s.History, floors).Missing)
}
