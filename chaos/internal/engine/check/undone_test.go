package check_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
)

// prompt returns an empty history on a network that neither loses, duplicates nor delays messages,
// so that clients can clean up all of their keys.
func prompt() *story {
	return newStory().with(watched).with(reliable).with(longTTL).with(func(h *history.Header) { h.Prompt = true })
}

// delayed returns a history in which client 1 extends its key during a call that fails at 1,500 ms.
func delayed(lossWindow int) *story {
	extension := history.Event{Kind: history.Prolongs, Client: 1, Node: 1, Name: "job", Token: "x", Text: history.AnExtension}
	return prompt().with(func(h *history.Header) { h.LossWindow = ms(lossWindow) }).
		asks(0, 1).keeps(10, 1, 1, "x", 3010).then(400, extension).fails(1500, 1, history.IsHeld, 2)
}

// NodeTimeout is 50 ms, so a key must be gone 1.1 s after its holder has given it up.
func TestAClientMustDeleteItsOrphanedKeysInTime(t *testing.T) {
	for _, test := range []struct {
		story string
		left  int
		s     *story
	}{
		{"undone in time", 0, prompt().keeps(10, 1, 1, "x", 3010).deletes(1110, 1, "x", "x").calm(9000)},
		{"undone late", 1, prompt().keeps(10, 1, 1, "x", 3010).deletes(1111, 1, "x", "x").calm(9000)},
		{"left to expire", 1, prompt().keeps(10, 1, 1, "x", 3010).calm(9000)},
		{"with a short TTL", 0, prompt().keeps(10, 1, 1, "x", 1000).calm(9000)},
		{"replaced", 0, prompt().keeps(10, 1, 1, "x", 3010).keeps(500, 1, 2, "y", 3500).deletes(600, 1, "y", "y").calm(9000)},
		{"shortly before Calm", 0, prompt().keeps(10, 1, 1, "x", 3010).calm(1000)},

		{"held", 0, prompt().asks(0, 1).keeps(5, 1, 1, "x", 3010).holds(10, 1, "x", 2990).loses(2900, 1, "x").calm(9000)},
		{"released, and kept", 1, prompt().asks(0, 1).keeps(5, 1, 1, "x", 3010).holds(10, 1, "x", 2990).releases(100, 1, "x").
			then(110, history.Event{Kind: history.Released, Client: 1, Name: "job", Token: "x"}).calm(9000)},
		{"released, and deleted in time", 0, prompt().asks(0, 1).keeps(5, 1, 1, "x", 3010).holds(10, 1, "x", 2990).releases(100, 1, "x").
			then(110, history.Event{Kind: history.Released, Client: 1, Name: "job", Token: "x"}).deletes(1210, 1, "x", "x").calm(9000)},

		{"delayed by the loss guard", 0, delayed(3000).deletes(2600, 1, "x", "x").calm(9000)},
		{"delayed, and undone late", 1, delayed(3000).deletes(2601, 1, "x", "x").calm(9000)},
		{"extended without the loss guard", 1, delayed(0).deletes(2600, 1, "x", "x").calm(9000)},

		{"a fault meanwhile", 0, prompt().keeps(10, 1, 1, "x", 3010).fault(900, "kill", 1, 0).heals(2000, "kill", 1, 0).calm(9000)},
		{"a fault of a client", 1, prompt().keeps(10, 1, 1, "x", 3010).fault(900, "pause-client", 0, 2).heals(2000, "pause-client", 0, 2).calm(9000)},
		{"long after a fault", 1, prompt().keeps(10, 1, 1, "x", 3010).fault(900, "kill", 1, 0).heals(1000, "kill", 1, 0).calm(9000)},
		{"its client crashed", 0, prompt().keeps(10, 1, 1, "x", 3010).crashes(100, 1).calm(9000)},
		{"another crashed", 1, prompt().keeps(10, 1, 1, "x", 3010).crashes(100, 2).calm(9000)},

		{"messages may be lost", 0, prompt().with(func(h *history.Header) { h.Reliable = false }).keeps(10, 1, 1, "x", 3010).calm(9000)},
		{"messages may be doubled", 0, prompt().with(func(h *history.Header) { h.Prompt = false }).keeps(10, 1, 1, "x", 3010).calm(9000)},
	} {
		t.Run(test.story, func(t *testing.T) {
			require.Equal(t, test.left, check.Undone(&test.s.History).Count, "%v", test.s)
		})
	}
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
			s := prompt().keeps(10, 1, 1, "x", 3010).fault(20, test.fault, test.node, test.client).calm(9000)
			s.Backend = test.backend
			require.Equal(t, test.left, check.Undone(&s.History).Count, "%v", s)
		})
	}
}

func TestAClientMustNotReportItsOwnOrphanAsAHolder(t *testing.T) {
	about := func(s *story) int {
		s.fault(50, "late-deliver", 1, 0).heals(90, "late-deliver", 1, 0).
			keeps(100, 1, 1, "x", 3100).asks(200, 1).fails(210, 1, history.IsHeld, 1)
		return check.Skip(&s.History).Wrong.Count
	}
	require.Equal(t, 1, about(prompt()))
	require.Equal(t, 0, about(prompt().with(func(h *history.Header) { h.Prompt = false })))
}
