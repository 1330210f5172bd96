// Package history records a chaos run as a list of events: client calls and lock holds, the keys
// that nodes stored, and injected faults. All events are stamped in "true time", the time since the
// start of the run on a reference clock that clock faults do not affect. The history is the only
// input of checks and reports.
package history

import "time"

// A Kind is the type of an [Event].
type Kind string

// Events of clients. Each of these events has Client set.
const (
	// Begin records the start of acquire call number Call, for Name and TTL. Try is set for
	// TryAcquire, which does not wait. Polls is set if the call polls instead of queueing. Until is
	// the deadline or planned cancellation of the caller's context, or zero if there is none. A
	// call of Resume has a Ticket. A call for several names has one Begin for each name, all with
	// the same Set.
	Begin Kind = "begin"
	// Holds records that the client considers itself the holder of Name under Token, until the true
	// time Until at the latest. It is recorded at the grant, and again whenever an extension or a
	// change of the client's clock moves the expiry. A token's first Holds ends the call with the
	// same Call number. Within is how long it took to read the remaining validity, so the real
	// expiry may be later by that much. Fence is the lock's fencing token. Wall is the client's
	// wall-clock time when the winning attempt began.
	Holds Kind = "holds"
	// Renews records that the client started keep-alive for Token. Keep-alive stops at the true
	// time Until or after Count extensions. Zero in either field means no limit.
	Renews Kind = "renews"
	// Failed records that an acquire call returned an error of Class. For the class IsHeld, Holder
	// is the owner that the error names, if any. Other classes have a Holder only if the holder was
	// unconfirmed. For a Set, Count is the number of the set's locks that the client still holds.
	// In the run of a plan, Text is set if the call was ended by its context or its wait limit.
	Failed Kind = "failed"
	// Release records that the client calls Release for Token and stops using the lock. If Ticket
	// is set, the client calls Detach instead.
	Release Kind = "release"
	// Released records that Release returned, also for a lost lock. Called is when the call began.
	// Class is the class of its error, or "" on success.
	Released Kind = "released"
	// Extended records that an extension of Token returned. Called is when the extension began, and
	// Auto is set for keep-alive. Class is the class of its error, or "" on success.
	Extended Kind = "extended"
	// Lost records that the client noticed the loss of the lock under Token.
	Lost Kind = "lost"
	// Raised records that RaiseFence returned. Called is when the call began, and Class is the
	// class of its error. After a success (""), every lock of Name gets a fencing token greater
	// than Fence.
	Raised Kind = "raised"
	// Crash records that the client stopped without releasing its locks, which ends all its holds.
	// Later events with the same Client number belong to the restarted client, its next
	// incarnation.
	Crash Kind = "crash"
	// Stall records that the client is paused between checking its lock and its next step. The
	// client does nothing until the Wake event.
	Stall Kind = "stall"
	Wake  Kind = "wake"
)

// Events of tickets and lock sets. Each of these events has Client set.
const (
	// Detached: Detach returned a ticket for Token, and the client sends it to Count receivers.
	Detached Kind = "detached"
	// Resumed: Resume exchanged Ticket for the lock under Token.
	Resumed Kind = "resumed"
	// TicketReleased: ReleaseTicket returned for Ticket. The call began at the true time Called.
	// Class is the class of its error, or "" on success.
	TicketReleased Kind = "ticket released"
	// WaitsHolding: the call for Set began to wait for Name while it held another name. It is
	// recorded once per call.
	WaitsHolding Kind = "waits holding"
	// Lapsed: the call for Set lost its lock of Name, under Token and with TTL, before it returned.
	Lapsed Kind = "lapsed"
	// HoldsAll: the call for Set succeeded. It follows the Holds events of the set's names.
	HoldsAll Kind = "holds all"
)

// Requests from clients to nodes. Not every backend records them.
const (
	// Prolongs records that the client sent Node a request to extend or to repair Token's key. Text
	// is AnExtension or AHeal (a repair).
	Prolongs Kind = "prolongs"
)

// The values of Text in a Prolongs event.
const (
	AnExtension = "an extension"
	AHeal       = "a heal"
)

// Events of the store that the locks protect. The store has a cell for each Name, with a version
// that every write increments. It accepts stale writes, so that the checks can detect them.
//
// The same events also describe a second, fenced store, to which each Read and Write presents the
// lock's Fence. If that store has already seen a greater fencing token for the name, it rejects the
// access, and Have is that greater token.
const (
	// Read: the client, holding Token, read Version.
	Read Kind = "read"
	// Write: the client, holding Token until the true time Until, wrote Version. Based is the
	// version that it had read. If Based is not Version-1, the updates in between are lost.
	Write Kind = "write"
)

// Events of nodes, as far as the backend can observe them. All except Served have Node set.
const (
	// Kept records that the node set or extended Token's key of Name, or that a change of the
	// node's clock moved the key's expiry. Until is the expiry in true time at the clock's current
	// rate. It equals the event's time if the clock jumped past the expiry, and is zero if the key
	// has no TTL. Client is the owner in the key's value. A node stores one key per name, so this
	// key replaces any earlier key. Fence is the fencing token in the node's reply, if any. Text
	// tells an extension from a repair, as in Prolongs.
	Kept Kind = "kept"
	// Executed records that the node has answered a command that can set or renew Token's key. The
	// event has the time at which the command was sent. Until is the latest true time at which
	// that key can expire if the node's clock runs at the plan's highest rate. Only the real-time
	// runs of plans record it, because they have no Kept events.
	Executed Kind = "executed"
	// Deleted records that the node deleted Token's key of Name on a request for the token By. If
	// By differs from Token, the deletion is a violation.
	Deleted Kind = "deleted"
	// Replaced: the node replaced the key of Ticket with Token's key. A Kept event follows.
	Replaced Kind = "replaced"
	// Missing: the node received an extension of Token's key but had no key of that name.
	Missing Kind = "missing"
	// Started: the node's server process started. At the true time Until, its uptime on its own
	// clock can reach Header.MinUptime. It is recorded only if the clients use the restart guard. A
	// node counts as long-running until its first Started event.
	Started Kind = "started"
	// Served: all nodes together have executed Count commands so far.
	Served Kind = "served"
	// Found: an inspection found Token's key of Name on the node. Until is the key's expiry in true
	// time, or zero if the key has no TTL.
	Found Kind = "found"
)

// Events of fault injection and of the run's phases.
const (
	// Fault: the fault named Fault began on Node, on Client, or on the connection between them. It
	// has a Size, except in the histories of earlier releases.
	Fault Kind = "fault"
	// Heal: the fault that a Fault event began has ended.
	Heal Kind = "heal"
	// Seen: an independent observation confirmed that Fault took effect. Text describes it.
	Seen Kind = "seen"
	// Offset: the clock of Node or Client was measured to be Offset ahead of true time.
	Offset Kind = "offset"
	// Healed: every fault is over; from now on the run must make progress.
	Healed Kind = "healed"
	// Calm: the clients have released all locks and make no more calls.
	Calm Kind = "calm"
	// End: the run has finished and its cluster is closed. Count is the number of leaked
	// goroutines.
	End Kind = "end"
)

// The classes of errors in Failed and Released.
const (
	OK       = ""
	IsHeld   = "held"
	IsSplit  = "split"
	NoQuorum = "no quorum"
	IsLost   = "lost"
	WasDone  = "released"
	Closed   = "closed"
	Context  = "context" // the caller's context ended, and the error has no other class
	Invalid  = "invalid"
	Sibling  = "sibling" // the error is about another name of the same set
)

// An Event is one entry of a history. Fields that the documentation of its Kind does not mention
// are zero.
type Event struct {
	At     time.Duration `json:"at"` // true time since the run began
	Kind   Kind          `json:"kind"`
	Client int           `json:"client,omitempty"` // client number, from 1
	Node   int           `json:"node,omitempty"`   // node number, from 1
	Name   string        `json:"name,omitempty"`   // name of the lock and of its cell in the store
	Call   int           `json:"call,omitempty"`   // the acquisition's number, from 1, unique in the run
	Token  string        `json:"token,omitempty"`
	By     string        `json:"by,omitempty"` // the token that requested a deletion
	TTL    time.Duration `json:"ttl,omitempty"`
	Try    bool          `json:"try,omitempty"`
	Polls  bool          `json:"polls,omitempty"`
	Until  time.Duration `json:"until,omitempty"` // true time since the run began
	Within time.Duration `json:"within,omitempty"`
	Called time.Duration `json:"called,omitempty"` // true time since the run began
	Auto   bool          `json:"auto,omitempty"`

	Ticket string `json:"ticket,omitempty"` // the token of a detached lock
	Set    int    `json:"set,omitempty"`    // identifies a call for several names: the Call of its first Begin

	Class  string `json:"class,omitempty"`
	Holder string `json:"holder,omitempty"` // an owner name; see Owner

	Version int           `json:"version,omitempty"`
	Based   int           `json:"based,omitempty"`
	Fence   int64         `json:"fence,omitempty"`
	Have    int64         `json:"have,omitempty"`   // the greater fencing token that the store had seen
	Wall    int64         `json:"wall,omitempty"`   // wall-clock time in Unix microseconds, like fencing tokens
	Looked  time.Duration `json:"looked,omitempty"` // for Read and Write: when the client last found its lock valid

	Fault  string        `json:"fault,omitempty"` // a fault name from package plan
	Size   *FaultSize    `json:"size,omitempty"`
	Offset time.Duration `json:"offset,omitempty"`
	Count  int           `json:"count,omitempty"`
	Text   string        `json:"text,omitempty"` // human-readable detail
}
