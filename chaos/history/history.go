package history

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Owner returns the owner name that the client stores in its keys.
func Owner(client int) string { return fmt.Sprintf("client-%d", client) }

// OfKey returns an event about a key. It parses Token and Client from the key's value, which starts
// with "<token>/client-<n>".
func OfKey(kind Kind, node int, name, value string, until time.Duration) Event {
	token, owner, _ := strings.Cut(value, "/")
	number := strings.TrimPrefix(owner, "client-")
	if end := strings.IndexFunc(number, func(r rune) bool { return r < '0' || r > '9' }); end >= 0 {
		number = number[:end]
	}
	client, _ := strconv.Atoi(number)
	return Event{Kind: kind, Node: node, Name: name, Token: token, Client: client, Until: until}
}

// A Class states whether a plan keeps the assumptions, and so how its runs are checked. It depends
// on the faults that the plan injects, never on the results of a run.
type Class string

const (
	// InModel plans keep every assumption, so two clients must never hold the same lock at once.
	InModel Class = "in model"
	// Slack plans cause the data loss that assumption A2 tolerates: nodes lose a key that more than
	// a quorum had confirmed. Overlaps are violations here too.
	Slack Class = "slack"
	// OutOfModel plans break an assumption. The run must detect the resulting violation.
	OutOfModel Class = "out of model"
)

// Label returns the class's display name. Histories and reports in JSON contain the class's value
// instead.
func (c Class) Label() string {
	switch c {
	case InModel:
		return "assumptions hold"
	case Slack:
		return "tolerated data loss"
	case OutOfModel:
		return "assumption broken"
	default:
		return string(c)
	}
}

// A Header describes the configuration of a run. It is the first line of an encoded history.
type Header struct {
	Format   int             `json:"format"` // version of the encoding; see Format
	Plan     string          `json:"plan"`   // name of the plan
	Class    Class           `json:"class"`
	Expect   string          `json:"expect"` // human-readable expected result
	Backend  string          `json:"backend"`
	Seed     uint64          `json:"seed"`
	Nodes    int             `json:"nodes"`
	Quorum   int             `json:"quorum"`
	Clients  int             `json:"clients"`
	Attempts int             `json:"attempts"`            // acquisition attempts (rounds of SETs)
	Length   time.Duration   `json:"length"`              // duration of the fault phase, without the recovery
	Drift    float64         `json:"drift"`               // the drift factor of the clients
	MaxTTL   time.Duration   `json:"max_ttl"`             // longest TTL in use
	Bound    time.Duration   `json:"bound"`               // time limit, beyond the TTL, for a grant after the faults end
	Clean    time.Duration   `json:"clean"`               // time limit, after Calm, for deleting the keys of failed attempts from reachable nodes
	Timeout  time.Duration   `json:"node_timeout"`        // the clients' NodeTimeout; 0 if the lock chooses its own
	Exact    bool            `json:"exact,omitempty"`     // the run used simulated time, so it has no scheduling noise
	Watched  bool            `json:"watched,omitempty"`   // Kept and Deleted events are recorded
	Reliable bool            `json:"reliable,omitempty"`  // only a Fault loses, duplicates or delays messages
	Prompt   bool            `json:"prompt,omitempty"`    // a message arrives at most once, and within a TTL
	Quick    bool            `json:"quick,omitempty"`     // without a fault, nodes answer within 90% of Timeout
	Margin   time.Duration   `json:"margin,omitempty"`    // minimum time before its expiry at which a lock counts as lost
	Connect  time.Duration   `json:"connect_timeout"`     // the clients' ConnectTimeout; 0 for a driver or command
	RetryMax time.Duration   `json:"retry_max"`           // the clients' RetryMax
	MaxCost  float64         `json:"max_cost,omitempty"`  // maximum number of commands per node and grant
	Noise    time.Duration   `json:"noise,omitempty"`     // longest delay of a timer, a measure of machine load
	Faults   []string        `json:"faults,omitempty"`    // names of the plan's faults
	Forget   []string        `json:"forget,omitempty"`    // names of the faults that erase a node's fencing counters
	PlanData json.RawMessage `json:"plan_data,omitempty"` // the plan as JSON, for replay

	// RetryFor is the clients' option. It is zero if their calls do not retry in an outage.
	RetryFor time.Duration `json:"retry_for,omitempty"`

	// RestartGuard is the clients' option, and MinUptime is RestartGuard plus its drift
	// allowance. Both are zero if the guard is off.
	RestartGuard time.Duration `json:"restart_guard,omitempty"`
	MinUptime    time.Duration `json:"min_uptime,omitempty"`

	// LossWindow is the clients' LossGuard plus its drift allowance, and MinDelay is the shortest
	// true time that a client can measure as LossWindow. Both are zero if the guard is off.
	LossWindow time.Duration `json:"loss_window,omitempty"`
	MinDelay   time.Duration `json:"min_delay,omitempty"`

	// Confirms means that a holder confirms its lock when a node comes back, and MinGrace is the shortest
	// true time for which a waiter holds back after the outage of a majority. Both are zero in the
	// histories of releases without those rules.
	Confirms bool          `json:"confirms,omitempty"`
	MinGrace time.Duration `json:"min_grace,omitempty"`

	// Tracks means that a holder confirms its lock when a node reports a change to its key. It is false in
	// the histories of releases without that rule.
	Tracks bool `json:"tracks,omitempty"`

	// LateBy is how long after the end of a fault a request that it delayed may arrive.
	LateBy time.Duration `json:"late_by,omitempty"`

	// MaxWait is the time within which every call must return after the faults end. Zero means no
	// limit.
	MaxWait time.Duration `json:"max_wait,omitempty"`

	// Lossy means that the network loses or delays so many requests that an attempt may reach no
	// node in time.
	Lossy bool `json:"lossy,omitempty"`

	// EarlyAttempts counts the queued tokens that made an attempt before their grant, and EarlyGrants
	// the locks that such attempts won. Only the sim backend sets these fields.
	EarlyAttempts int `json:"early_attempts,omitempty"`
	EarlyGrants   int `json:"early_grants,omitempty"`

	// Lock names the lock under test in a run of package harness. Such a history has no PlanData.
	// Lock is empty in the run of a plan, which always tests package redlock.
	Lock string `json:"lock,omitempty"`

	// UnusedNodes lists the nodes to which the lock under test never connected.
	UnusedNodes []int `json:"unused_nodes,omitempty"`

	// The remaining fields only say what was tested. They are zero in the histories of earlier releases.
	MinTTL    time.Duration `json:"min_ttl,omitempty"`    // shortest TTL in use
	LossGuard time.Duration `json:"loss_guard,omitempty"` // the clients' option
	Fencing   bool          `json:"fencing,omitempty"`    // the clients' option
	Servers   []string      `json:"servers,omitempty"`    // each node's kind and version, such as "Redis 7.0.15"
	Version   string        `json:"version,omitempty"`    // the version of this project
	Date      time.Time     `json:"date,omitzero"`        // when the run ended
}

// Format is the version of the encoding that [History.Encode] writes.
const Format = 1

// A History is a run's record: events in the order in which they happened.
type History struct {
	Header
	Events []Event
}

// Encode writes h as JSON lines: the header, and one line for each event.
func (h *History) Encode(w io.Writer) error {
	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	if err := lines.Encode(h.Header); err != nil {
		return fmt.Errorf("history: %w", err)
	}
	for i := range h.Events {
		if err := lines.Encode(&h.Events[i]); err != nil {
			return fmt.Errorf("history: %w", err)
		}
	}
	return out.Flush()
}

// Decode reads what Encode wrote.
func Decode(r io.Reader) (*History, error) {
	lines := json.NewDecoder(r)
	h := &History{}
	if err := lines.Decode(&h.Header); err != nil {
		return nil, fmt.Errorf("history: header: %w", err)
	}
	if h.Format != Format {
		return nil, fmt.Errorf("history: format %d, want %d", h.Format, Format)
	}
	for {
		var e Event
		err := lines.Decode(&e)
		if errors.Is(err, io.EOF) {
			return h, nil
		}
		if err != nil {
			return nil, fmt.Errorf("history: event %d: %w", len(h.Events)+1, err)
		}
		h.Events = append(h.Events, e)
	}
}

// Hash returns a digest of everything that Encode writes, except Version and Date: equal hashes mean
// equal runs. The digest includes the plan's description, so compare only hashes from the same version.
func (h *History) Hash() string {
	undated := *h
	undated.Version, undated.Date = "", time.Time{}

	sum := sha256.New()
	if err := undated.Encode(sum); err != nil {
		panic(err) // writing to a hash cannot fail, and all fields can be encoded
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// A Recorder collects the events of a run. It is safe for concurrent use.
type Recorder struct {
	now func() time.Duration

	mu     sync.Mutex
	events []Event      // guarded by mu
	counts map[Kind]int // guarded by mu
	calls  int          // guarded by mu
}

// NewRecorder returns an empty recorder that reads the true time from the given function.
func NewRecorder(now func() time.Duration) *Recorder {
	return &Recorder{now: now, counts: map[Kind]int{}}
}

// Now returns the true time.
func (r *Recorder) Now() time.Duration { return r.now() }

// Add records e with the current time.
func (r *Recorder) Add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.At = r.now()
	r.events = append(r.events, e)
	r.counts[e.Kind]++
}

// Put records e with the time e.At, for events that another process reports with a delay. Each
// process must report its events in order.
func (r *Recorder) Put(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.events = append(r.events, e)
	r.counts[e.Kind]++
}

// Counts returns how many events of each kind there are so far.
func (r *Recorder) Counts() map[Kind]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}

// NextCall returns the number of a new acquisition.
func (r *Recorder) NextCall() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls++
	return r.calls
}

// Events returns the recorded events, sorted by time. Nothing may be recorded afterwards.
func (r *Recorder) Events() []Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	sortByTime(r.events)
	return r.events
}

// sortByTime is needed because Put appends events out of order. Events with equal times stay in the
// order in which they were recorded.
func sortByTime(events []Event) {
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
}

// Cut returns the events since the given time, with their times made relative to it, and discards
// all recorded events. This lets a long run be checked in parts, each as an independent run. At the
// given time, no client may hold or request a lock.
func (r *Recorder) Cut(from time.Duration) []Event {
	r.mu.Lock()
	events := r.events
	r.events = nil
	r.mu.Unlock()
	sortByTime(events)
	first := 0
	for first < len(events) && events[first].At < from {
		first++ // skip an event of the previous part that was reported late
	}
	events = events[first:]
	for i := range events {
		e := &events[i]
		e.At -= from
		if e.Until != 0 {
			e.Until = max(e.Until-from, 1) // at least 1, because zero means "not set"
		}
		if e.Looked != 0 {
			e.Looked = max(e.Looked-from, 1)
		}
		if e.Called != 0 {
			e.Called = max(e.Called-from, 1)
		}
	}
	return events
}
