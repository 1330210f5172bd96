package main

import (
	"github.com/quorumlock/redlock/chaos/internal/engine/check"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

// Bugs in transfers.
var transferMutants = []Mutant{
	{
		Name: "replace-creates-a-key", Breaks: "a node without the ticket's key stores the new token",
		Edits:  []Edit{{"redlocktest.maySet", "!c.MustExist", "(!c.MustExist || hit(true))"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckTicket},
	},
	{
		Name: "detach-does-not-wait", Breaks: "Detach returns while requests of its lock are outstanding",
		Edits:  []Edit{{"Key.Detach", "<-k.tracker.drain()", "hit(k.tracker.drain())"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckHygiene},
	},
	{
		Name: "resume-without-a-quorum", Breaks: "Resume succeeds if a single node has exchanged the token",
		Edits:  []Edit{{"Key.Replace", "r.broadcast(true)", "r.state.Need = hit(1); r.broadcast(true)"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckTicket},
	},
	{
		Name: "resume-skips-the-guard", Breaks: "a node that restarted from a snapshot votes in Resume",
		Edits: []Edit{
			{"Key.Verify", "r.launch()", "r.minUptime = 0; r.launch()"},
			{"Key.Replace", "r.broadcast(true)", "r.minUptime = hit(time.Duration(0)); r.broadcast(true)"},
		},
		Trials: simulated(catalog.TicketsSetsRestartsName), Killers: []string{check.CheckYoungVote},
	},
	{
		Name: "resume-keeps-a-failed-exchange", Breaks: "a Resume that lost the race leaves its token on a minority of nodes",
		Edits:  []Edit{{"acquisition.exchange", "report := key.Rollback(ctx, votes)", "if hit(!votes.Won) { return nil, ErrLost }; report := key.Rollback(ctx, votes)"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckLeak},
	},
	{
		Name: "ticket-release-sends-nothing", Breaks: "ReleaseTicket returns nil and deletes nothing",
		Edits:  []Edit{{"Client.ReleaseTicket", "key.Retire(0)", "if hit(true) { return nil }"}},
		Trials: simulated(catalog.TicketsSetsName), Killers: []string{check.CheckLeak},
	},
}
