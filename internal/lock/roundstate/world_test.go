package roundstate

import (
	"testing"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/quorum"
)

const (
	nodes, majority              = 3, 2
	all             nodeset.Mask = 1<<nodes - 1
)

// A phase is the progress of a request, as its driver sees it.
type phase uint8

const (
	unsent phase = iota
	withdrawn
	sent
	inFlight // it has timed out, but may still run
	ended
)

// A call is a round and what its driver has seen of it.
type call struct {
	Round
	started, woken, contending bool
	phases                     [nodes]phase
}

// A snapshot is the comparable state of a world.
type snapshot struct {
	calls           [3]call
	slots           [nodes]slot
	raced           nodeset.Mask
	closed, wasHeld bool

	votes    [nodes]node.Vote // counted by the first round
	keys     nodeset.Mask     // nodes that store the token
	cleaning nodeset.Mask
}

// A world drives one token, and checks the rules that hold for all actions.
type world struct {
	snapshot
	t     *testing.T
	token Token
}

// explore visits every reachable state once. In each state, visit checks its invariants and passes
// all possible events to try. When no event is left, all requests and rounds must be over.
func (w *world) explore(visit func(try func(event func()))) {
	seen := map[snapshot]bool{}
	var search func(snapshot)
	search = func(s snapshot) {
		if seen[s] {
			return
		}
		seen[s] = true
		restore := func() {
			w.snapshot, w.token = s, Token{slots: w.slots[:], raced: s.raced, closed: s.closed, wasHeld: s.wasHeld}
		}
		restore()
		final := true
		visit(func(event func()) {
			event()
			w.raced, w.closed, w.wasHeld = w.token.raced, w.token.closed, w.token.wasHeld
			final = final && w.snapshot == s
			search(w.snapshot)
			restore()
		})
		for i := range w.calls {
			c := &w.calls[i]
			w.check(!final || c.Pending() == 0 && w.token.Idle(), "every request ends")
			w.check(!c.started || c.woken || c.Pending() != 0, "the last answer wakes the caller")
			if c.started {
				w.checkFields(&c.Round)
			}
		}
	}
	search(w.snapshot)
	w.t.Logf("%d states", len(seen))
}

// checkFields checks the invariants that the fields of Plan and Round document.
func (w *world) checkFields(r *Round) {
	w.check(r.Deferred&^(r.Suspects&r.pending) == 0 && (!r.decided || r.Deferred == 0), "deferred nodes are pending suspects")
	w.check(r.awaited&r.yes|r.awaited&r.no|r.yes&r.no == 0, "awaited, yes and no are disjoint")
	w.check((r.awaited|r.yes|r.no)&^(r.Nodes&^r.Ignored) == 0, "only planned nodes count")
	w.check(r.decided || r.awaited&^r.pending == 0, "an awaited node is pending")
	w.check(r.deleted&r.awaited == 0, "a delete counts only with its answer")
	w.check(!r.contended || r.no != 0, "contention is a denial")
}

func (w *world) check(ok bool, rule string) {
	if !ok {
		w.t.Fatalf("violated: %s\n%+v", rule, w.snapshot)
	}
}

func (w *world) start(c *call) {
	c.started = true
	w.run(c.Start(nil, &w.token))
}

func (w *world) answer(c *call, i int, vote node.Vote, next phase) Receipt {
	a := Answer{Node: i, Vote: vote, Ballot: quorum.Fault, TimedOut: vote == node.VoteUnknown}
	if vote == node.VoteYes {
		a.Ballot = quorum.Yes
	} else if vote.Denies() {
		a.Ballot = quorum.No
	}
	actions, receipt := c.Answer(nil, a)
	w.check(receipt.Ended == (c.phases[i] != inFlight), "only the first answer ends a request")
	w.check(receipt.Counted == (receipt.Ended && !c.woken), "first answers count until the decision")
	c.phases[i] = next
	w.run(actions)
	return receipt
}

func (w *world) run(actions []Action) {
	for _, a := range actions {
		for i := range w.calls {
			if c := &w.calls[i]; &c.Round == a.Round {
				w.do(c, a)
			}
		}
	}
}

func (w *world) do(c *call, a Action) {
	switch p := &c.phases[a.Node]; a.Kind {
	case Send:
		w.check(*p == unsent, "a request is sent once, unless it was withdrawn")
		w.check(!w.token.closed || c.Op.Deletes(), "a closed token only deletes")
		for i := range w.calls {
			w.check(w.calls[i].phases[a.Node] != sent, "a node has one request at a time")
		}
		*p = sent
	case Withdraw, WithdrawUnneeded, WithdrawSuspect:
		w.check(!c.Op.Deletes() || !w.keys.Has(a.Node), "a necessary delete is not withdrawn")
		*p = max(*p, withdrawn)
	case Decide:
		w.check(!c.woken, "a round is decided once")
		c.woken = true
	case Contend:
		c.contending = true
	case CleanUp:
		w.cleaning |= nodeset.Bit(a.Node)
	}
}
