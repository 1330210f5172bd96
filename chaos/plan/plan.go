// Package plan describes attacks as data: the clients and the locks that they contend for,
// the network between clients and nodes, and the faults with their times. A plan says in
// advance which class it has, and so what its run must show.
//
// To test your own lock, use [github.com/quorumlock/redlock/chaos/harness].
package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/history"
)

// A Plan is an attack.
type Plan struct {
	Name   string        `json:"name"`
	About  string        `json:"about"`  // what is attacked
	Expect string        `json:"expect"` // what it is expected to show
	Class  history.Class `json:"class"`
	Breaks string        `json:"breaks,omitempty"` // the assumption that it breaks: "A0" to "A5"

	// ExpectSafe applies to plans that break an assumption. With it, a replay passes if the lock
	// survives, and fails if it does not.
	ExpectSafe bool `json:"expect_safe,omitempty"`

	Nodes   int             `json:"nodes"`
	Clients int             `json:"clients"`
	Names   int             `json:"names"`  // of locks
	TTLs    []time.Duration `json:"ttls"`   // one is drawn for each acquisition
	Length  time.Duration   `json:"length"` // of the attack, without the healing after it
	Traffic Traffic         `json:"traffic"`

	// StopMargin is the clients' option; 0 means its default, a tenth of the TTL, which
	// hides smaller mistakes about the end of a lock.
	StopMargin time.Duration `json:"stop_margin,omitempty"`

	// RestartGuard and LossGuard are the clients' options; 0 turns a guard off.
	RestartGuard time.Duration `json:"restart_guard,omitempty"`
	LossGuard    time.Duration `json:"loss_guard,omitempty"`

	// Slowdown multiplies the clients' NodeTimeout, RetryMin and RetryMax; 0 means 1.
	Slowdown int `json:"slowdown,omitempty"`

	Network Network `json:"network"`

	// NodeRates and ClientRates are the rates of clocks against true time, by
	// number; missing ones are 1.
	NodeRates   []float64 `json:"node_rates,omitempty"`
	ClientRates []float64 `json:"client_rates,omitempty"`

	// Fencing is the clients' option. Most plans have it, since it leaves the rest of the lock as it
	// is; some runs go without, as the commands on the wire are others then.
	Fencing bool `json:"fencing,omitempty"`

	// ClientWalls say how far clients' times of day are ahead of the true one, by number; missing
	// ones are right. Fences are all that depends on them.
	ClientWalls []time.Duration `json:"client_walls,omitempty"`

	// Members are the nodes, from 1, that each client is configured with; by default all.
	// Anything else breaks A0.
	Members [][]int `json:"members,omitempty"`

	// Drift is the factor of the clients' option; 0 means its default, 1 %.
	Drift float64 `json:"drift,omitempty"`

	// KeyPrefix is the clients' option, for masters that have other users.
	KeyPrefix string `json:"key_prefix,omitempty"`

	// Owner follows "client-1" and so on in the clients' option.
	Owner string `json:"owner,omitempty"`

	Steps []Step `json:"steps,omitempty"`

	// Connected plans test the real transport, so they prove nothing on a backend that only
	// models connections.
	Connected bool `json:"connected,omitempty"`

	// MaxCost is how many commands a node may get for each lock, once all clients know of each
	// other; 0: as many as it takes.
	MaxCost float64 `json:"max_cost,omitempty"`

	// MaxWait is the time within which every call must return once the faults have ended; 0 means
	// any time. With a limit, the network stays healed until the end of the run.
	MaxWait time.Duration `json:"max_wait,omitempty"`

	// KeepsPace says that the only faults of nodes are that a minority is down or hangs, so
	// that locks must be granted about as fast as without them.
	KeepsPace bool `json:"keeps_pace,omitempty"`

	Floors history.Floors `json:"floors"`
}

// Traffic is what the clients do. Each client has Workers. Each worker pauses, acquires a
// lock, works under it, and releases it, again and again.
type Traffic struct {
	Workers   int           `json:"workers"`
	Callers   []int         `json:"callers,omitempty"` // by client: how many it has instead of Workers
	Think     Span          `json:"think"`             // the pause between two acquisitions
	Beat      time.Duration `json:"beat,omitempty"`    // if not 0, workers first wait for the next multiple of it, all at the same time
	Hold      Span          `json:"hold"`              // the work under a lock
	Patience  Span          `json:"patience"`          // the timeout of Acquire
	Try       float64       `json:"try"`               // share of TryAcquire; the rest is Acquire
	KeepAlive float64       `json:"keep_alive"`        // share of locks kept alive
	Extend    float64       `json:"extend"`            // share of the others extended once by hand
	Cancel    float64       `json:"cancel"`            // share of acquisitions and extensions whose context is cancelled at a random time
	Abandon   float64       `json:"abandon"`           // share of locks never released
	Do        float64       `json:"do,omitempty"`      // share of acquisitions by Do or TryDo, which always keep alive
	Options   float64       `json:"options,omitempty"` // share of calls with options of their own
	Polling   float64       `json:"polling,omitempty"` // share of Acquire with that option: they do not queue
	Limits    float64       `json:"limits,omitempty"`  // share of keep-alives with MaxHold or MaxCount
	Second    float64       `json:"second,omitempty"`  // share of locks that a second goroutine extends and releases, too
	Stagger   Span          `json:"stagger"`           // client i starts i-1 times as much later

	// PauseInHandoff changes where the fault pause-client stops a client: in its next local
	// handoff, after the requests have left, instead of before a write.
	PauseInHandoff bool `json:"pause_in_handoff,omitempty"`

	// PauseBeforeLook makes pause-client stop a worker before it checks its lock, instead of
	// between the check and the write. A pause of any length then keeps assumption A4.
	PauseBeforeLook bool `json:"pause_before_look,omitempty"`

	Detach  float64 `json:"detach,omitempty"`  // share of locks that end with Detach, and of sets that detach one lock
	Sets    float64 `json:"sets,omitempty"`    // share of calls that ask for several names
	Patient float64 `json:"patient,omitempty"` // share of calls with a TTL of 3 NodeTimeouts or more whose timeout exceeds Plan.MaxWait
}

// A Span is what a duration is drawn from, evenly.
type Span struct {
	Min time.Duration `json:"min"`
	Max time.Duration `json:"max"`
}

// Ends returns both, for [chance.Dice.In].
func (s Span) Ends() (least, most time.Duration) { return s.Min, s.Max }

// Network is what happens to every message between a client and a node, in
// simulated time.
type Network struct {
	Delay       Span    `json:"delay"` // one way
	DropRequest float64 `json:"drop_request,omitempty"`
	DropReply   float64 `json:"drop_reply,omitempty"`
	Duplicate   float64 `json:"duplicate,omitempty"` // requests; the copy arrives Late later
	Delayed     float64 `json:"delayed,omitempty"`   // requests that take Late longer
	Late        Span    `json:"late"`
}

// A Step is a fault that begins At and ends after For. A fault without duration
// (flush, clock-jump, crash-client) has no For.
type Step struct {
	Fault   string        `json:"fault"`
	At      time.Duration `json:"at"`
	For     time.Duration `json:"for,omitempty"`
	Nodes   []int         `json:"nodes,omitempty"`   // from 1
	Clients []int         `json:"clients,omitempty"` // from 1; of partition: cut off from Nodes; empty: all
	By      time.Duration `json:"by,omitempty"`      // of clock-jump and clock-strobe: how far; of slow: how much later; of restart-stale: the age of the snapshot
	Rate    float64       `json:"rate,omitempty"`    // of clock-rate: against true time
	Reply   string        `json:"reply,omitempty"`   // of error-reply: a code

	// IfHeld makes a fault of clients act on the first of them that has its key on a quorum
	// of nodes, as soon as one has. A fault of nodes is left out unless all other nodes have the keys of one
	// holder: then the holder loses no more than A2 allows.
	IfHeld bool `json:"if_held,omitempty"`
}

// IsReliable reports whether the network by itself loses, duplicates or delays no message.
func (n *Network) IsReliable() bool {
	return n.DropRequest == 0 && n.DropReply == 0 && n.Duplicate == 0 && n.Delayed == 0
}

// IsPrompt reports whether every message arrives at most once, and before the keys of its
// attempt would have expired: then a client knows of all keys that it has left behind.
func (p *Plan) IsPrompt() bool {
	late := p.Network.Delay.Max
	if p.Network.Delayed > 0 {
		late += p.Network.Late.Max
	}
	most := time.Duration(0)
	for _, s := range p.Steps {
		switch fault, _ := Find(s.Fault); fault.Late {
		case Twice:
			return false
		case LateBy:
			most = max(most, s.By)
		case LateFor:
			most = max(most, s.For)
		}
	}
	const others = 200 * time.Millisecond  // for a connection, and for deleting the keys
	leavesMarkers := p.Traffic.Options > 0 // of MinHold, which a client may meet like the key of another
	return !leavesMarkers && p.Network.Duplicate == 0 && late+most+others < slices.Min(p.TTLs)
}

// LateBy returns how long after the end of a fault a request that it delayed may arrive.
func (p *Plan) LateBy() (most time.Duration) {
	for _, s := range p.Steps {
		if fault, _ := Find(s.Fault); fault.Late == LateBy {
			most = max(most, s.By)
		}
	}
	return most
}

// IsQuick reports whether healthy nodes reply within 0.9 of the timeout, and early enough that
// every lock is valid when it is granted. The false-outage check applies only to such plans.
func (p *Plan) IsQuick(timeout time.Duration) bool {
	if p.Traffic.Options > 0 {
		timeout = timeout * 3 / 4 // the shortest per-call NodeTimeout
	}
	const rounds = 3 // rollback of the previous attempt, acquisition and fencing
	rtt := 2 * p.Network.Delay.Max
	return p.Network.IsReliable() && rtt <= timeout*9/10 && rounds*rtt < slices.Min(p.TTLs)/2
}

// Margin returns how long before its end, in true time, a client takes a lock as lost at least.
func (p *Plan) Margin() time.Duration {
	least := p.StopMargin
	if least == 0 {
		least = min(slices.Min(p.TTLs).Truncate(time.Millisecond)/10, time.Second) // the option's default
	}
	if p.Traffic.Options > 0 {
		least = min(least, slices.Min(p.TTLs).Truncate(time.Millisecond)/20)
	}
	return p.onFastestClient(least)
}

// onFastestClient returns how long d lasts, in true time, on the fastest client's clock.
func (p *Plan) onFastestClient(d time.Duration) time.Duration {
	fastest := 1.0
	for client := range p.Clients {
		fastest = max(fastest, p.ClientRate(client+1))
	}
	return time.Duration(float64(d) / fastest)
}

// MaxTTL returns the longest TTL in use.
func (p *Plan) MaxTTL() time.Duration { return slices.Max(p.TTLs) }

// ClientDrift returns the clients' drift allowance.
func (p *Plan) ClientDrift() redlock.Drift {
	drift := redlock.DefaultDrift()
	if p.Drift > 0 {
		drift.Factor = p.Drift
	}
	return drift
}

// WorkersOf returns how many workers a client has.
func (p *Plan) WorkersOf(client int) int {
	if client <= len(p.Traffic.Callers) {
		return p.Traffic.Callers[client-1]
	}
	return p.Traffic.Workers
}

// Quorum returns how many nodes make a client's quorum, of the client with the fewest nodes.
func (p *Plan) Quorum() int {
	fewest := p.Nodes
	for _, members := range p.Members {
		if len(members) > 0 {
			fewest = min(fewest, len(members))
		}
	}
	return fewest/2 + 1
}

// MembersOf returns the nodes, from 1, that a client is configured with.
func (p *Plan) MembersOf(client int) []int {
	if client <= len(p.Members) && len(p.Members[client-1]) > 0 {
		return p.Members[client-1]
	}
	return upTo(p.Nodes)
}

// upTo returns the numbers from 1 to n.
func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i + 1
	}
	return all
}

// NodeRate returns the rate of a node's clock against true time.
func (p *Plan) NodeRate(node int) float64 { return rateOf(p.NodeRates, node) }

// ClientRate returns the rate of a client's clock against true time.
func (p *Plan) ClientRate(client int) float64 { return rateOf(p.ClientRates, client) }

// ClientWall returns how far a client's time of day is ahead of the true one.
func (p *Plan) ClientWall(client int) time.Duration {
	if client <= len(p.ClientWalls) {
		return p.ClientWalls[client-1]
	}
	return 0
}

func rateOf(rates []float64, number int) float64 {
	if number <= len(rates) && rates[number-1] > 0 {
		return rates[number-1]
	}
	return 1
}

// NameOf returns the name of lock i, from 1.
func NameOf(i int) string { return fmt.Sprint("job-", i) }

// LockNames returns the names of the plan's locks.
func (p *Plan) LockNames() []string {
	names := make([]string, p.Names)
	for i := range names {
		names[i] = NameOf(i + 1)
	}
	return names
}

// Faults returns the names of the faults in the plan's steps, sorted.
func (p *Plan) Faults() []string {
	var names []string
	for _, s := range p.Steps {
		names = append(names, s.Fault)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Forgetful returns those of Faults after which a node has forgotten the counters of fences.
func (p *Plan) Forgetful() (names []string) {
	for _, name := range p.Faults() {
		if f, _ := Find(name); f.Forgets {
			names = append(names, name)
		}
	}
	return names
}

// LostKeys returns the keys that a node loses by the fault: those of the locks, or the counters of
// fences.
func (p *Plan) LostKeys(fault string) (keys []string) {
	if fault == LoseFences {
		return []string{p.KeyPrefix + "redlock:fences"}
	}
	for _, name := range p.LockNames() {
		keys = append(keys, p.KeyPrefix+name)
	}
	return keys
}
