// Package history is the record of a run: what every client believed and did, which keys
// the nodes kept, and which faults acted, as events on one true clock. Checks and reports
// know a run from its history alone.
//
// To test your own lock, use [github.com/quorumlock/redlock/chaos/harness].
package history

import "time"

// A Kind says what happened.
type Kind string

// What clients do and believe. Each of them names its Client.
const (
	// Begin: an acquisition of Name for TTL has begun. Call is its number. Try: by
	// TryAcquire, which does not wait for the lock. Polls: it asks again and again instead of
	// queueing. The caller's context ends at the true time
	// Until; zero: not by itself. A call of Resume has a Ticket. A call for several names has one
	// Begin for each name, all with the same Set.
	Begin Kind = "begin"
	// Holds: the client believes from now on that it holds Name under Token, until the
	// true time Until at the latest. It is recorded with the grant, and again whenever that
	// end changes: after an extension, or after a change of the client's clock. The first
	// Holds of a token ends the Begin of the same Call. Within: the client's look took that
	// long, so the end may be later by as much. Fence is the lock's, and Wall the client's time
	// of day when the attempt began that got it.
	Holds Kind = "holds"
	// Renews: from now on the client has the lock under Token extended automatically: until
	// the true time Until at the latest, and Count times at most; zero: without that limit.
	Renews Kind = "renews"
	// Failed: the acquisition that Begin began returned an error of Class. With
	// Class Held, Holder names the owner that the error names ("" if it names
	// none). Other classes have a Holder only if it was unconfirmed. For a Set, Count is the
	// number of its locks that the client still holds.
	Failed Kind = "failed"
	// Release: the client calls Release for Token, and no longer believes that it holds the
	// lock. If Ticket is set, it calls Detach instead.
	Release Kind = "release"
	// Released: that call, or the release of a lost lock, returned; it had begun at the true
	// time Called. Class is its error's, "" for nil.
	Released Kind = "released"
	// Extended: an extension of Token returned, which had begun at the true time Called; Auto:
	// an automatic one. Class is its error's, "" for nil.
	Extended Kind = "extended"
	// Lost: the client has noticed that the lock under Token is lost.
	Lost Kind = "lost"
	// Raised: a call of RaiseFence returned, which had begun at the true time Called. Class is
	// its error's, "" for nil: from then on every lock of Name gets more than Fence.
	Raised Kind = "raised"
	// Crash: the client has ended without releasing anything, and believes in nothing any
	// more. What runs under the same Client number afterwards is its next incarnation.
	Crash Kind = "crash"
	// Stall: the client stops between a look at its lock and the next step, and notices
	// nothing until Wake.
	Stall Kind = "stall"
	Wake  Kind = "wake"
)

// What clients do with tickets and lock sets. Each of them names its Client.
const (
	// Detached: Detach returned a ticket for Token, and the client sends it to Count receivers.
	Detached Kind = "detached"
	// Resumed: Resume exchanged Ticket for the lock under Token.
	Resumed Kind = "resumed"
	// TicketReleased: ReleaseTicket returned for Ticket. The call began at the true time Called.
	// Class is its error's, "" for nil.
	TicketReleased Kind = "ticket released"
	// WaitsHolding: the call for Set began to wait for Name while it held another name. It is
	// recorded once per call.
	WaitsHolding Kind = "waits holding"
	// Lapsed: the call for Set lost its lock of Name, under Token and with TTL, before it returned.
	Lapsed Kind = "lapsed"
	// HoldsAll: the call for Set succeeded. It follows the Holds events of the set's names.
	HoldsAll Kind = "holds all"
)

// What clients send, as far as it is recorded.
const (
	// Prolongs: the client sends Node a request that makes Token's key last longer or sets
	// it again: an extension or a heal, as Text says.
	Prolongs Kind = "prolongs"
)

// The Text of Prolongs.
const (
	AnExtension = "an extension"
	AHeal       = "a heal"
)

// What happens to the store: it has a cell for each Name, with a version that every write
// increments. It does not refuse stale writes, so that the checks can see them.
//
// Beside it is a store that does: each Read and Write first claims the name with the lock's Fence.
// Have is the greatest fence that had claimed it, if that is greater: this one was refused. What
// the other cell would have then follows from these events.
const (
	// Read: the client, holding Token, read Version.
	Read Kind = "read"
	// Write: the client, holding Token until the true time Until, wrote Version, which is
	// based on Based, the version that it had read. If Based is not Version-1, the updates in
	// between are lost.
	Write Kind = "write"
)

// What nodes do, as far as the backend can see it. Each of them names its Node, except Served.
const (
	// Kept: the node set Token's key of Name, or prolonged it, or its clock was changed. It
	// keeps the key until the true time Until, as its clock runs now (that is now if the
	// clock was set past the key's expiry); zero: the key has no TTL. Client is the owner in
	// the key's value. A node keeps one key per name: the one that it kept before is gone.
	// Fence is the number that the node gave with that, if it gave one. Text says whether it
	// was an extension or a heal, as with Prolongs.
	Kept Kind = "kept"
	// Deleted: the node deleted Token's key of Name at the request of By, a token: if that is
	// another token, it is a violation.
	Deleted Kind = "deleted"
	// Replaced: the node agreed to replace the key of Ticket by Token's. A Kept event follows.
	Replaced Kind = "replaced"
	// Missing: the node was asked to prolong Token's key and had no key of that name.
	Missing Kind = "missing"
	// Started: the node's server process started. At the true time Until, its uptime on its own
	// clock reaches Header.MinUptime. It is recorded only if the clients use the restart guard. A
	// node counts as long-running until its first Started event.
	Started Kind = "started"
	// Served: the nodes have carried out Count commands so far, all together.
	Served Kind = "served"
	// Found: an inspection found Token's key of Name on the node. It will last until the true
	// time Until; zero: it has no TTL.
	Found Kind = "found"
)

// What is done to the run.
const (
	// Fault: Fault began to act on Node, or on Client, or on the connection between both.
	Fault Kind = "fault"
	// Heal: it ended.
	Heal Kind = "heal"
	// Seen: an independent look confirmed that Fault took effect there. Text says how.
	Seen Kind = "seen"
	// Offset: the clock of Node, or of Client, was measured: it is Offset ahead
	// of the true one.
	Offset Kind = "offset"
	// Healed: every fault is over; from now on the run must make progress.
	Healed Kind = "healed"
	// Calm: clients have released everything and do nothing any more.
	Calm Kind = "calm"
	// End: the run is over and closed. Count is how many more goroutines there are than
	// before it.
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
	Context  = "context" // the caller's context ended
	Invalid  = "invalid"
	Sibling  = "sibling" // the error is about another name of the same set
)

// An Event is one thing that happened. Fields that its kind does not mention
// are zero.
type Event struct {
	At     time.Duration `json:"at"` // true time since the run began
	Kind   Kind          `json:"kind"`
	Client int           `json:"client,omitempty"` // from 1
	Node   int           `json:"node,omitempty"`   // from 1
	Name   string        `json:"name,omitempty"`   // of the lock, and of its cell in the store
	Call   int           `json:"call,omitempty"`   // the acquisition's number, from 1, unique in the run
	Token  string        `json:"token,omitempty"`
	By     string        `json:"by,omitempty"` // a token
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
	Holder string `json:"holder,omitempty"` // as Owner makes it

	Version int           `json:"version,omitempty"`
	Based   int           `json:"based,omitempty"`
	Fence   int64         `json:"fence,omitempty"`
	Have    int64         `json:"have,omitempty"`   // a fence
	Wall    int64         `json:"wall,omitempty"`   // a time of day in microseconds since 1970, as fences are
	Looked  time.Duration `json:"looked,omitempty"` // of Read and Write: when the client last looked at its lock, and found it valid

	Fault  string        `json:"fault,omitempty"` // a name of package plan
	Offset time.Duration `json:"offset,omitempty"`
	Count  int           `json:"count,omitempty"`
	Text   string        `json:"text,omitempty"` // for people
}
