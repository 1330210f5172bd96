package history

import "time"

// A Call is an acquisition, from its Begin event to its result, the crash of its
// client or the end of the history.
type Call struct {
	Span
	Number, Client int
	Incarnation    int // number of times the client had crashed before the call
	Name           string
	TTL            time.Duration
	Ends           time.Duration // deadline or planned cancellation of the caller's context; 0 if none
	Try, Polls     bool
	Ticket         string // the ticket's token, if this is a call of Resume
	Set            int    // identifies a call for several names; see Event.Set
	Outcome        Outcome
	Class, Holder  string // the error's class and the holder it names, if the call was Refused
}

// IsPlain reports whether the call asks for a single name, and without a ticket.
func (c *Call) IsPlain() bool { return c.Set == 0 && c.Ticket == "" }

// An Outcome says how a call ended.
type Outcome int

// The values of Outcome.
const (
	Pending Outcome = iota // the call had not returned when the history ended
	Granted                // the call acquired the lock
	Refused                // the call returned an error
	Crashed                // the client crashed during the call
)

func (v *Intervals) begin(e *Event) {
	l, i := v.lock(e.Name), len(v.Calls)
	v.byCall[e.Call] = i
	v.callsByClient[e.Client] = append(v.callsByClient[e.Client], i)
	l.Calls = append(l.Calls, i)
	v.Calls = append(v.Calls, Call{
		Span: Span{From: e.At}, Number: e.Call, Client: e.Client, Incarnation: v.Crashes[e.Client],
		Name: e.Name, TTL: e.TTL, Try: e.Try, Polls: e.Polls, Ends: e.Until, Ticket: e.Ticket, Set: e.Set,
	})
}

// CallOf returns the call that e belongs to, or nil.
func (v *Intervals) CallOf(e *Event) *Call {
	if i, ok := v.byCall[e.Call]; ok && e.Call != 0 && v.Calls[i].Client == e.Client {
		return &v.Calls[i]
	}
	return nil
}
