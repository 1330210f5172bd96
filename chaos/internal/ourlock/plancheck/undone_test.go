package plancheck_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check/story"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/plancheck"
)

// prompt returns an empty history on a network that neither loses, duplicates nor delays messages,
// so that clients can clean up all of their keys.
func prompt() *story.Story {
	return story.New().With(watched).With(reliable).With(longTTL).With(func(h *history.Header) { h.Prompt = true })
}

// delayed returns a history in which client 1 extends its key during a call that fails at 1,500 ms.
func delayed(lossWindow int) *story.Story {
	extension := history.Event{Kind: history.Prolongs, Client: 1, Node: 1, Name: "job", Token: "x", Text: history.AnExtension}
	return prompt().With(func(h *history.Header) { h.LossWindow = ms(lossWindow) }).
		Asks(0, 1).Keeps(10, 1, 1, "x", 3010).Then(400, extension).Fails(1500, 1, history.IsHeld, 2)
}

// onNodes returns a history with the loss guard, in which client 1 keeps its key on some nodes until its
// call fails at 1,500 ms.
func onNodes(count int) *story.Story {
	s := prompt().With(func(h *history.Header) { h.LossWindow = ms(3000) }).Asks(0, 1)
	for node := 1; node <= count; node++ {
		s.Keeps(10, node, 1, "x", 3010)
	}

	s.Fails(1500, 1, history.NoQuorum, 0)
	for node := 1; node <= count; node++ {
		s.Deletes(1510, node, "x", "x")
	}
	return s.Calm(9000)
}

// NodeTimeout is 50 ms, so a key must be gone 1.1 s after its holder has given it up.
func TestAClientMustDeleteItsOrphanedKeysInTime(t *testing.T) {
	for _, test := range []struct {
		story string
		left  int
		s     *story.Story
	}{
		{"undone in time", 0, prompt().Keeps(10, 1, 1, "x", 3010).Deletes(1110, 1, "x", "x").Calm(9000)},
		{"undone late", 1, prompt().Keeps(10, 1, 1, "x", 3010).Deletes(1111, 1, "x", "x").Calm(9000)},
		{"left to expire", 1, prompt().Keeps(10, 1, 1, "x", 3010).Calm(9000)},
		{"with a short TTL", 0, prompt().Keeps(10, 1, 1, "x", 1000).Calm(9000)},
		{"replaced", 0, prompt().Keeps(10, 1, 1, "x", 3010).Keeps(500, 1, 2, "y", 3500).Deletes(600, 1, "y", "y").Calm(9000)},
		{"shortly before Calm", 0, prompt().Keeps(10, 1, 1, "x", 3010).Calm(1000)},

		{"held", 0, prompt().Asks(0, 1).Keeps(5, 1, 1, "x", 3010).Holds(10, 1, "x", 2990).Loses(2900, 1, "x").Calm(9000)},
		{"released, and kept", 1, prompt().Asks(0, 1).Keeps(5, 1, 1, "x", 3010).Holds(10, 1, "x", 2990).Releases(100, 1, "x").
			Then(110, history.Event{Kind: history.Released, Client: 1, Name: "job", Token: "x"}).Calm(9000)},
		{"released, and deleted in time", 0, prompt().Asks(0, 1).Keeps(5, 1, 1, "x", 3010).Holds(10, 1, "x", 2990).Releases(100, 1, "x").
			Then(110, history.Event{Kind: history.Released, Client: 1, Name: "job", Token: "x"}).Deletes(1210, 1, "x", "x").Calm(9000)},

		{"delayed by the loss guard", 0, delayed(3000).Deletes(2600, 1, "x", "x").Calm(9000)},
		{"delayed, and undone late", 1, delayed(3000).Deletes(2601, 1, "x", "x").Calm(9000)},
		{"delayed on a quorum, before its first extension", 0, onNodes(3)},
		{"on a minority, with the loss guard", 2, onNodes(2)},
		{"extended without the loss guard", 1, delayed(0).Deletes(2600, 1, "x", "x").Calm(9000)},

		{"a fault meanwhile", 0, prompt().Keeps(10, 1, 1, "x", 3010).Fault(900, "kill", 1, 0).Heals(2000, "kill", 1, 0).Calm(9000)},
		{"a fault of a client", 1, prompt().Keeps(10, 1, 1, "x", 3010).Fault(900, "pause-client", 0, 2).Heals(2000, "pause-client", 0, 2).Calm(9000)},
		{"long after a fault", 1, prompt().Keeps(10, 1, 1, "x", 3010).Fault(900, "kill", 1, 0).Heals(1000, "kill", 1, 0).Calm(9000)},
		{"its client crashed", 0, prompt().Keeps(10, 1, 1, "x", 3010).Crashes(100, 1).Calm(9000)},
		{"another crashed", 1, prompt().Keeps(10, 1, 1, "x", 3010).Crashes(100, 2).Calm(9000)},

		{"messages may be lost", 0, prompt().With(func(h *history.Header) { h.Reliable = false }).Keeps(10, 1, 1, "x", 3010).Calm(9000)},
		{"messages may be doubled", 0, prompt().With(func(h *history.Header) { h.Prompt = false }).Keeps(10, 1, 1, "x", 3010).Calm(9000)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.left, plancheck.NewChecker(&test.s.History).Undone().Count, "%v", test.s)
		})
	}
}

func TestTheLossGuardDoesNotExcuseTheKeyOfAReleasedLock(t *testing.T) {
	s := prompt().With(func(h *history.Header) { h.LossWindow = ms(3000) }).
		Asks(0, 1). // another worker of the client, whose call stays open
		Asks(1, 1)
	for node := 1; node <= 3; node++ {
		s.Keeps(5, node, 1, "a", 3005)
	}

	s.Holds(10, 1, "a", 2990).Releases(100, 1, "a").Released(110, history.OK, 100).
		Deletes(110, 1, "a", "a").Deletes(110, 2, "a", "a").Calm(9000)
	require.Equal(t, 1, plancheck.NewChecker(&s.History).Undone().Count, "%v", s)
}

func TestOnlyAFaultThatStopsTheDeleteExcusesAnOrphan(t *testing.T) {
	for _, test := range []struct {
		name         string
		backend      string
		fault        string
		node, client int
		left         int
	}{
		{name: "its node is down", fault: "kill", node: 1, left: 0},
		{name: "another node is down", fault: "kill", node: 2, left: 1},
		{name: "its client is cut off", fault: "partition", node: 1, client: 1, left: 0},
		{name: "another client is cut off", fault: "partition", node: 1, client: 2, left: 1},
		{name: "the node's clock is fast", fault: "clock-rate", node: 1, left: 1},
		{name: "replies are late", backend: "sim", fault: "slow", node: 1, left: 1},
		{name: "a handshake needs the late replies", backend: "wire", fault: "slow", node: 1, left: 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := prompt().Keeps(10, 1, 1, "x", 3010).Fault(20, test.fault, test.node, test.client).Calm(9000)
			s.Backend = test.backend
			require.Equal(t, test.left, plancheck.NewChecker(&s.History).Undone().Count, "%v", s)
		})
	}
}

func TestAClientMustNotReportItsOwnOrphanAsAHolder(t *testing.T) {
	about := func(s *story.Story) int {
		s.Fault(50, "late-deliver", 1, 0).Heals(90, "late-deliver", 1, 0).
			Keeps(100, 1, 1, "x", 3100).Asks(200, 1).Fails(210, 1, history.IsHeld, 1)
		return plancheck.NewChecker(&s.History).Skip().Wrong.Count
	}
	require.Equal(t, 1, about(prompt()))
	require.Equal(t, 0, about(prompt().With(func(h *history.Header) { h.Prompt = false })))
}
