package proxy

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Kind says what a [Fault] does.
type Kind string

// Network faults act on messages: requests, replies and server pushes. Several faults can act on
// one message. Their delays add up, and the lowest rate applies.
const (
	// Latency delays each message by Min to Max and preserves the order. The delays of consecutive
	// messages overlap instead of accumulating.
	Latency Kind = "latency"
	// Bandwidth lets Rate bytes per second through, on each connection and in
	// each direction.
	Bandwidth Kind = "bandwidth"
	// Slice delivers a message in pieces of Size bytes, with a pause of Min to Max between pieces.
	Slice Kind = "slice"
	// Blackhole drops a message. Because TCP delivers nothing after a gap, the connection stays
	// silent in that direction even after the fault is removed. New connections are accepted, but
	// they reach the server only if the direction is ToClient. In both directions, this fault is
	// what other proxies call a timeout.
	Blackhole Kind = "blackhole"
	// Forget acts like Blackhole on a request whose connection has been idle for at least Min. It
	// simulates a NAT or load balancer that silently drops idle connections.
	Forget Kind = "forget"
	// Hold queues messages until the fault is removed and then delivers them, even if the client
	// has disconnected. It simulates TCP retransmission after a temporary network outage.
	Hold Kind = "hold"
)

// Command faults act on requests that the network faults let through. If several match a request,
// only the fault that was added first applies.
const (
	// DropRequest drops the request and, as TCP would, all later requests on its connection.
	// Earlier requests are still answered.
	DropRequest Kind = "drop-request"
	// DropReply forwards the request but drops its reply and, as TCP would, all later replies on
	// its connection. Later requests still reach the server.
	DropReply Kind = "drop-reply"
	// EOFAfterApply forwards the request and closes the connection instead of sending the reply. If
	// Size is set, it first sends up to Size bytes of the reply, but never the whole reply.
	EOFAfterApply Kind = "eof-after-apply"
	// Cut closes the connection after the reply to the request.
	Cut Kind = "cut"
	// Reset resets the connection (RST) instead of forwarding the request.
	Reset Kind = "reset"
	// LateDeliver delays the request by Min to Max and then delivers it, even if the client has
	// disconnected. If the server connection has ended, the proxy opens a new connection and
	// repeats HELLO, AUTH and SELECT first. Later requests on the connection wait behind the
	// delayed request. The request is lost if the server is down when it is due.
	LateDeliver Kind = "late-deliver"
	// Duplicate sends the request twice in a row and discards the second reply. If Min or Max is
	// set, the copy is sent after that delay over a new connection, and does not block later
	// requests. The copy never overtakes the original: it also waits until the server has answered
	// the original, or that connection has ended.
	Duplicate Kind = "duplicate"
	// ErrorReply answers the request with the error in Reply and does not forward it to the server.
	ErrorReply Kind = "error-reply"
)

// Refuse makes the port refuse new connections, but keeps it reserved. Open connections are not
// affected, so to simulate a dead server, add Refuse and then call [Proxy.Sever]. A Refuse fault
// must set no field other than Kind.
const Refuse Kind = "refuse"

var (
	networkKinds = []Kind{Latency, Bandwidth, Slice, Blackhole, Forget, Hold}
	commandKinds = []Kind{DropRequest, DropReply, EOFAfterApply, Cut, Reset, LateDeliver, Duplicate, ErrorReply}
)

func (k Kind) ofNetwork() bool { return slices.Contains(networkKinds, k) }

// OfCommands reports whether the fault acts on single requests, as opposed to the network.
func (k Kind) OfCommands() bool { return slices.Contains(commandKinds, k) }

// A Direction selects requests, replies or both.
type Direction string

// The zero Direction is Both.
const (
	Both     Direction = ""
	ToServer Direction = "to-server"
	ToClient Direction = "to-client"
)

// A Fault describes a failure that a [Proxy] injects, and the messages that it affects. The fields
// from Commands to Probability select messages for every kind except [Refuse]. Min, Max, Rate, Size
// and Reply are ignored unless the kind's documentation mentions them.
type Fault struct {
	Kind      Kind
	Direction Direction // for network faults only

	// Commands limits the fault to these commands and their replies, such as "SET" or "CLIENT
	// SETINFO". Case does not matter. Empty means all commands, except that a command fault then
	// skips HELLO, AUTH, SELECT, CLIENT and SCRIPT unless Handshake is true.
	Commands  []string
	Handshake bool

	// Match, if not nil, further limits the fault to requests for which it returns true. It
	// receives the command name and arguments as sent, and must be safe for concurrent use.
	Match func(args []string) bool `json:"-"`

	After int // number of matching messages to let through first
	Count int // maximum number of messages to affect; zero means no limit

	// PerConn applies After and Count to each connection separately.
	PerConn bool

	// Probability is the chance, up to 1, of affecting a matching message. Zero means 1. The choice
	// depends on the seed and the message's number. Skipped messages do not use up Count.
	Probability float64

	Min, Max time.Duration // range of a random delay; if Max is zero, the delay is Min
	Rate     int           // bytes per second
	Size     int           // bytes, 0 or more

	// Reply is a one-line error reply without the leading "-". The bare codes LOADING, OOM,
	// READONLY, NOSCRIPT, BUSY, MISCONF, NOPERM, CLUSTERDOWN and MOVED expand to Redis's full
	// message.
	Reply string
}

// Validate returns an error that names an invalid value in f, or nil if f can be added.
func (f *Fault) Validate() error {
	var wrong string
	switch {
	case f.Kind == Refuse:
		if f.Direction != Both || f.Commands != nil || f.Match != nil || f.Handshake || f.PerConn ||
			f.After != 0 || f.Count != 0 || f.Probability != 0 || f.Min != 0 || f.Max != 0 {
			wrong = "has no other fields"
		}
	case !f.Kind.ofNetwork() && !f.Kind.OfCommands():
		wrong = "is no kind of fault"
	case f.Direction != Both && f.Direction != ToServer && f.Direction != ToClient:
		wrong = fmt.Sprintf("with direction %q", f.Direction)
	case f.Kind.OfCommands() && f.Direction != Both:
		wrong = "acts on requests and has no direction"
	case f.After < 0 || f.Count < 0:
		wrong = fmt.Sprintf("with After %d and Count %d, want none negative", f.After, f.Count)
	case !(f.Probability >= 0 && f.Probability <= 1): // catches NaN
		wrong = fmt.Sprintf("with probability %v, want 0 to 1", f.Probability)
	case f.Size < 0:
		wrong = fmt.Sprintf("with Size %d", f.Size)
	case f.Min < 0 || f.Max != 0 && f.Max < f.Min:
		wrong = fmt.Sprintf("with delays from %v to %v", f.Min, f.Max)
	default:
		wrong = f.missingField()
	}
	if wrong != "" {
		return fmt.Errorf("proxy: fault %q %s", f.Kind, wrong)
	}
	return nil
}

// missingField describes a value that the fault's kind requires and f lacks, or returns "".
func (f *Fault) missingField() string {
	switch {
	case (f.Kind == Latency || f.Kind == LateDeliver || f.Kind == Forget) && f.Min == 0 && f.Max == 0:
		return "without a delay"
	case f.Kind == Bandwidth && f.Rate < 1:
		return fmt.Sprintf("with a rate of %d bytes/s, want 1 or more", f.Rate)
	case f.Kind == Slice && f.Size < 1:
		return fmt.Sprintf("with pieces of %d bytes, want 1 or more", f.Size)
	case f.Kind == ErrorReply && (f.Reply == "" || strings.ContainsAny(f.Reply, "\r\n")):
		return fmt.Sprintf("with %q, want one line", f.Reply)
	}
	return ""
}

// errorLines maps error codes to the full messages of Redis 7.
var errorLines = map[string]string{
	"LOADING":     "LOADING Redis is loading the dataset in memory",
	"OOM":         "OOM command not allowed when used memory > 'maxmemory'.",
	"READONLY":    "READONLY You can't write against a read only replica.",
	"NOSCRIPT":    "NOSCRIPT No matching script. Please use EVAL.",
	"BUSY":        "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
	"MISCONF":     "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may modify the data set are disabled, because this instance is configured to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.",
	"NOPERM":      "NOPERM this user has no permissions to run this command",
	"CLUSTERDOWN": "CLUSTERDOWN The cluster is down",
	"MOVED":       "MOVED 0 127.0.0.1:1",
}

// errorReply returns the fault's Reply encoded as a RESP error.
func (f *Fault) errorReply() []byte {
	line := f.Reply
	if full, ok := errorLines[line]; ok {
		line = full
	}
	return []byte("-" + line + "\r\n")
}
