package plan

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// A Fault describes a kind of step, independently of the cluster.
type Fault struct {
	Name  string
	About string // human-readable description
	On    Target

	// Instant faults have no duration.
	Instant bool
	// Uses are the step fields that the fault requires.
	Uses Fields
	// Late says how late requests may arrive because of the fault.
	Late Lateness
	// Drawn says which random plans may choose the fault. These plans keep the assumptions.
	Drawn Drawing
	// Forgets says that the fault erases the node's fencing counters.
	Forgets bool

	// Proxy returns the proxy fault that implements a fault of Messages. The simulation has no
	// proxy and applies the same fault itself.
	Proxy func(*Step) proxy.Fault
}

// Kind returns the kind of the proxy fault. It is valid only if f.On is Messages.
func (f *Fault) Kind() proxy.Kind { return f.Proxy(&Step{}).Kind }

// A Target is what a fault acts on, which determines the component that injects it.
type Target int

// The values of Target.
const (
	_ Target = iota
	// Servers: the state of a node's server. Such faults are applied to a server one at a time,
	// because a container takes time to start and only a running server can be paused.
	Servers
	// ServerClocks: the clock of a node.
	ServerClocks
	// Messages: what clients and a node send each other.
	Messages
	// Clients: the client exits or pauses.
	Clients
	// ClientClocks: the clock of a client.
	ClientClocks
)

// OfClients reports whether faults with this target use Step.Clients instead of Step.Nodes.
func (t Target) OfClients() bool { return t == Clients || t == ClientClocks }

// Fields is a bit set of the optional fields of a [Step].
type Fields int

// The bits for Step.By, Step.Rate and Step.Reply.
const (
	UsesBy Fields = 1 << iota
	UsesRate
	UsesReply
)

// A Lateness describes how a fault delays the arrival of requests.
type Lateness int

// The values of Lateness.
const (
	_       Lateness = iota
	OnTime           // requests arrive without extra delay, or never
	LateBy           // requests are delayed by Step.By
	LateFor          // requests are delayed until the fault ends
	Twice            // requests may arrive a second time, arbitrarily late
)

// A Drawing says which generated plans may choose a fault.
type Drawing int

// The values of Drawing.
const (
	_        Drawing = iota
	ByName           // only named plans that list the fault
	ByAttack         // named plans and Attack
	ByRandom         // named plans, Attack and Random
)

// The names of the faults.
const (
	Kill          = "kill"
	RestartForget = "restart-forget"
	RestartLate   = "restart-late"
	RestartStale  = "restart-stale"
	Pause         = "pause"
	Partition     = "partition"
	Cut           = "cut"
	Slow          = "slow"
	DropRequest   = "drop-request"
	DropReply     = "drop-reply"
	Duplicate     = "duplicate"
	LateDeliver   = "late-deliver"
	Reset         = "reset"
	ErrorReply    = "error-reply"
	HangUp        = "hang-up"
	CutReply      = "cut-reply"
	HoldUp        = "hold-up"
	Forget        = "forget"
	DiskFull      = "disk-full"
	Flush         = "flush"
	Evict         = "evict"
	LoseFences    = "lose-fences"
	NoScript      = "no-script"
	ClockJump     = "clock-jump"
	ClockRate     = "clock-rate"
	ClockStrobe   = "clock-strobe"

	CrashClient     = "crash-client"
	CloseClient     = "close-client"
	PauseClient     = "pause-client"
	ClientClockJump = "client-clock-jump"
	ClientClockRate = "client-clock-rate"
)

// Faults lists all faults. Each cluster reports which of them it supports.
var Faults = []Fault{
	{Name: Kill, On: Servers, Late: OnTime, Drawn: ByRandom, About: "the node is killed and restarts with its keys (appendfsync always)"},
	{Name: RestartForget, On: Servers, Late: OnTime, Drawn: ByName, Forgets: true, About: "the node is killed and restarts without its keys"},
	{Name: RestartLate, On: Servers, Late: OnTime, Drawn: ByRandom, Forgets: true, About: "like restart-forget, but the node stays down for longer than the longest TTL"},
	// A snapshot can bring back a deleted key, as a duplicate of its SET would.
	{Name: RestartStale, On: Servers, Uses: UsesBy, Late: Twice, Drawn: ByName, Forgets: true, About: "the node is killed and restarts with the keys and counters of an old snapshot"},
	{Name: Pause, On: Servers, Late: LateFor, Drawn: ByRandom, About: "the node is paused (SIGSTOP), then executes the pending requests"},
	{Name: Partition, On: Messages, Late: OnTime, Drawn: ByRandom, Proxy: plain(proxy.Blackhole), About: "the network drops all traffic between some clients and nodes"},
	{Name: Cut, On: Servers, Late: OnTime, Drawn: ByAttack, About: "the node's host loses its network: connections close, new ones are refused"},
	{Name: Slow, On: Messages, Uses: UsesBy, Late: OnTime, Drawn: ByRandom, Proxy: slowReplies, About: "the node's replies are delayed"},
	{Name: DropRequest, On: Messages, Late: OnTime, Drawn: ByRandom, Proxy: plain(proxy.DropRequest), About: "requests to the node are lost"},
	{Name: DropReply, On: Messages, Late: OnTime, Drawn: ByRandom, Proxy: plain(proxy.DropReply), About: "requests are executed, but their replies are lost"},
	{Name: Duplicate, On: Messages, Late: Twice, Drawn: ByRandom, Proxy: duplicates, About: "requests are executed again after a delay"},
	{Name: LateDeliver, On: Messages, Uses: UsesBy, Late: LateBy, Drawn: ByRandom, Proxy: lateRequests, About: "requests arrive after the client has timed out"},
	{Name: Reset, On: Messages, Late: OnTime, Drawn: ByRandom, Proxy: plain(proxy.Reset), About: "connections are reset before requests are delivered"},
	{Name: ErrorReply, On: Messages, Uses: UsesReply, Late: OnTime, Drawn: ByRandom, Proxy: errorReplies, About: "the node replies with an error (LOADING, OOM, READONLY, ...)"},
	{Name: HangUp, On: Messages, Late: OnTime, Drawn: ByName, Proxy: hangUps, About: "every second request is executed, but its connection closes before the reply"},
	{Name: CutReply, On: Messages, Late: OnTime, Drawn: ByAttack, Proxy: cutReplies, About: "requests are executed, but connections close in the middle of the reply"},
	{Name: HoldUp, On: Messages, Late: LateFor, Drawn: ByAttack, Proxy: plain(proxy.Hold), About: "traffic stalls and then arrives in a burst, as TCP does after packet loss"},
	{Name: Forget, On: Messages, Uses: UsesBy, Late: OnTime, Drawn: ByName, Proxy: dropIdleConns, About: "idle connections are silently dropped, as by a NAT"},
	{Name: DiskFull, On: Servers, Late: OnTime, Drawn: ByAttack, About: "the node cannot write to disk and rejects writes (MISCONF)"},
	{Name: Flush, On: Servers, Instant: true, Late: OnTime, Drawn: ByName, Forgets: true, About: "the node loses its keys (FLUSHALL, eviction, failover)"},
	{Name: Evict, On: Servers, Instant: true, Late: OnTime, Drawn: ByName, About: "the node evicts all lock keys and keeps keys without a TTL (volatile-* policy)"},
	{Name: LoseFences, On: Servers, Instant: true, Late: OnTime, Drawn: ByName, Forgets: true, About: "the node loses its fencing counters (DEL redlock:fences) and keeps its locks"},
	{Name: NoScript, On: Servers, Instant: true, Late: OnTime, Drawn: ByName, About: "the node loses its scripts (SCRIPT FLUSH, failover behind a proxy)"},
	{Name: ClockJump, On: ServerClocks, Instant: true, Uses: UsesBy, Late: OnTime, Drawn: ByName, About: "the node's clock is stepped"},
	{Name: ClockRate, On: ServerClocks, Uses: UsesRate, Late: OnTime, Drawn: ByAttack, About: "the node's clock runs fast or slow"},
	{Name: ClockStrobe, On: ServerClocks, Uses: UsesBy, Late: OnTime, Drawn: ByName, About: "the node's clock jumps forward and back"},
	{Name: CrashClient, On: Clients, Instant: true, Late: OnTime, Drawn: ByAttack, About: "the client crashes, and a new one starts"},
	{Name: CloseClient, On: Clients, Instant: true, Late: OnTime, Drawn: ByName, About: "the client is closed while it acquires and holds locks, and a new one starts"},
	{Name: PauseClient, On: Clients, Late: OnTime, Drawn: ByName, About: "the client pauses between checking its lock and writing"},
	{Name: ClientClockJump, On: ClientClocks, Instant: true, Uses: UsesBy, Late: OnTime, Drawn: ByName, About: "the client's clock is stepped"},
	{Name: ClientClockRate, On: ClientClocks, Uses: UsesRate, Late: OnTime, Drawn: ByName, About: "the client's clock runs fast or slow"},
}

func plain(kind proxy.Kind) func(*Step) proxy.Fault {
	return func(*Step) proxy.Fault { return proxy.Fault{Kind: kind} }
}

func slowReplies(s *Step) proxy.Fault {
	return proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToClient, Min: s.By}
}

func duplicates(s *Step) proxy.Fault {
	return proxy.Fault{Kind: proxy.Duplicate, Min: max(s.By, time.Millisecond)}
}

func lateRequests(s *Step) proxy.Fault { return proxy.Fault{Kind: proxy.LateDeliver, Min: s.By} }

func errorReplies(s *Step) proxy.Fault { return proxy.Fault{Kind: proxy.ErrorReply, Reply: s.Reply} }

// hangUps skips the first request on each connection, so a retry on a new connection succeeds.
func hangUps(*Step) proxy.Fault {
	return proxy.Fault{Kind: proxy.EOFAfterApply, After: 1, PerConn: true}
}

func cutReplies(*Step) proxy.Fault { return proxy.Fault{Kind: proxy.EOFAfterApply, Size: 2} }

func dropIdleConns(s *Step) proxy.Fault { return proxy.Fault{Kind: proxy.Forget, Min: s.By} }

// Find returns the fault called name.
func Find(name string) (Fault, bool) {
	i := slices.IndexFunc(Faults, func(f Fault) bool { return f.Name == name })
	if i < 0 {
		return Fault{}, false
	}
	return Faults[i], true
}

// Drawn returns the names of the faults whose Drawn field has the given value.
func Drawn(by Drawing) (names []string) {
	for _, f := range Faults {
		if f.Drawn == by {
			names = append(names, f.Name)
		}
	}
	return names
}

// Step returns a minimal valid step that injects the fault into the first node or client, for a
// plan of the given length.
func (f *Fault) Step(length time.Duration) Step {
	s := Step{Fault: f.Name, At: length / 4}
	if !f.Instant {
		s.For = length / 4
	}
	if f.On.OfClients() {
		s.Clients = []int{1}
	} else {
		s.Nodes = []int{1}
	}
	if f.Uses&UsesBy != 0 {
		s.By = 20 * time.Millisecond
	}
	if f.Uses&UsesRate != 0 {
		s.Rate = 1.5
	}
	if f.Uses&UsesReply != 0 {
		s.Reply = "LOADING"
	}
	return s
}
