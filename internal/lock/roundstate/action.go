// Package roundstate is the state machine behind a lock's requests. A [Token] orders the requests
// on each node, and a [Round] counts the answers to one command.
//
// The package has no clocks, locks or I/O. Each event is a method that appends the resulting
// actions to a slice. The caller serializes the events of a token and its rounds, and then runs
// each event's actions in order. Actions of different events may run concurrently.
//
// A request ends only when the caller reports an answer, even if it timed out or was withdrawn.
package roundstate

// An Action is an instruction to the driver of a round. An event of one round can cause actions
// for another round of the same token.
type Action struct {
	Round *Round
	Kind  Kind
	Node  int

	Optional bool // with Send: a suspect node gets the request only as its probe
	Delayed  bool // with Send: the request did not leave at the start of its round
	MayHold  bool // with Send: earlier requests may have left the key on the node

	SetInFlight bool  // with CleanUp: a SET may still arrive
	Copies      int32 // with CleanUp: how many times the key may appear
}

// A Kind says what an [Action] does.
type Kind uint8

// The kinds of actions. A withdrawal has no effect on a request that the node has begun to send,
// unless the request is parked in a queue.
const (
	Send             Kind = iota + 1
	Withdraw              // the request is obsolete
	WithdrawUnneeded      // the node has nothing to delete
	WithdrawSuspect       // the round was decided without this suspect
	Decide                // wake the caller; happens once per round
	Contend               // suspects could outvote a contender; call AskSuspects or Cancel
	CleanUp               // delete the key in the background
	Settle                // tell the cleanup that no SET is in flight any more
)

// A Driver runs the actions of a round. The state machine never calls it.
type Driver interface{ Do(Action) }

// Run passes each action to the driver of its round.
func Run(actions []Action) {
	for _, a := range actions {
		a.Round.Driver.Do(a)
	}
}

func (r *Round) action(kind Kind, i int) Action { return Action{Round: r, Kind: kind, Node: i} }
