package harness

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/assumptions"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/chaos/scenarios"
)

// shortestHold is the lower limit of Scenario.Hold.Max.
const shortestHold = time.Millisecond

// A Scenario describes clients that contend for one lock, and a fault schedule. The json tags
// are the keys of a scenario file. Fields that are zero have defaults.
//
// In keys, fault names and other words, case does not matter, and "-" and "_" are interchangeable.
// A file gives durations with a unit, as in "500ms", "15 seconds" or "1min".
//
// A scenario is limited to one hour, and to 1,000 faults including repetitions.
type Scenario struct {
	Name        string `json:"name"`        // by default, the file's name
	Description string `json:"description"` // shown in the report, like Name

	Nodes   int           `json:"nodes"`   // 1 to 9; by default 5, or one for each URL
	Clients int           `json:"clients"` // 2 to 20; by default 3
	TTL     time.Duration `json:"ttl"`     // by default 2 s

	// Hold is how long a client keeps the lock. The default is 1% to 10% of the TTL. A file gives
	// min and max, a range such as "100ms-500ms", or one duration for a fixed hold.
	Hold Span `json:"hold"`

	// Duration is the time within which all faults end. The default is 10 s, or longer if the
	// faults need it or if a TTL and four holds, each delayed by any loss guard, would not fit after
	// the first fault. The run then waits for a grant and lets one lock expire.
	//
	// With a restart guard, the scenario starts only when the new nodes vote.
	Duration time.Duration `json:"duration"`

	// Recovery is the time within which a grant must follow the end of Duration, and the timeout
	// of every call. The default is two TTLs, plus the longest hold and both guards, plus 3 s.
	Recovery time.Duration `json:"recovery"`

	// MinGrants is the number of grants, and of contended calls, that a conclusive run needs
	// between the first fault and the end of Duration. The default is 10, or as few as 2 if that
	// time is short compared with the holds and the loss guard.
	MinGrants int `json:"min_grants"`

	// Require adds checks: "grants", "holds", "validity", or several of them as a list.
	//
	// With "grants", the run fails if the lock is requested but has no holder for longer than TTL plus
	// Recovery, while only a minority of the nodes has a fault. For a pass, one such fault must
	// affect all clients, and last at least this limit plus TTL plus Hold.Max, which is 11.4 s in
	// all by default. The backend "urls" cannot stop a server, so it turns the scenario's "pause"
	// into "partition", and "kill" into "reset".
	//
	// With "holds", the run fails if a holder loses its lock before the end of Duration, unless a fault
	// has crashed or closed that holder. A pass needs a hold that overlaps a fault, unless the run
	// has no faults. The harness retries a driver's failed Extend every twentieth of the TTL.
	//
	// If the lock is too slow for the TTL (see Scale), a failure of either check becomes
	// inconclusive. A run with neither check suggests the scenario "minority-down" if a fault of a
	// minority blocked the lock.
	//
	// With "validity", the run fails if a library claims its lock for longer than its keys can last:
	// one TTL after a node executed the client's latest command, at the highest rate of the
	// scenario's "clock-rate" faults. If the scenario has a "slow" fault, a pass needs an acquisition
	// during that fault, and an extension if the lock supports that. The delay must therefore fit
	// within the lock's node timeout, and Scale does not change it. A command skips this check.
	// If the lock sends a longer TTL as a margin, up to twice the TTL plus 1 s, the check uses that TTL.
	// The harness sees that TTL only if it is an argument of the Redis command.
	//
	// A scenario with a "clock-rate" fault checks the validity even without Require, unless it expects a
	// violation. Only a scenario that requires "validity" needs an acquisition during a "slow" fault.
	Require string `json:"require" list:"true"`

	// Expect is "safe", the default, or "violation" if the run should pass only when the faults
	// break the lock.
	Expect string `json:"expect"`

	// Scale makes the scenario's times proportional to its TTL, as in the shipped scenarios. If TTL is
	// zero and the lock is too slow for the default, [Run] then multiplies the TTL and all times.
	//
	// A lock is too slow if the TTL is less than about six times as long as the lock takes to start,
	// acquire and release. Run measures that time first. It never changes a TTL that is set, but
	// writes a value that would do to [Config.Log], which the chaos command prints.
	Scale bool `json:"scale"`

	Redlock RedlockOptions `json:"redlock"`
	Faults  []Fault        `json:"faults"`
}

const (
	expectSafe      = "safe"
	expectViolation = "violation"

	maxNodes, maxClients = 9, 20
	minTTL, maxTTL       = 10 * time.Millisecond, time.Hour
)

var expectations = []string{expectSafe, expectViolation}

// Load reads and validates a scenario file of at most 1 MiB. If no such file exists, name may be
// that of a scenario in [scenarios.Files], such as "minority-killed". The result has canonical
// names and lists, such as "kill" for "KILL" and "1,2,3" for "1-3". The error lists up to 20 mistakes
// of the file, each with its line number.
func Load(name string) (Scenario, error) {
	r, err := open(name)
	if err != nil {
		return Scenario{}, strictyaml.Errorf("%w", err)
	}
	defer r.Close()
	file := strictyaml.File{Name: name}
	s := Scenario{Name: strings.TrimSuffix(filepath.Base(name), filepath.Ext(name))}
	file.Validate = func() error {
		s.Faults = s.Faults[:min(len(s.Faults), maxSteps+1)] // enough to report that there are too many
		s.normalize()
		_, err := s.withDefaults().compile(1)
		return errors.Join(s.checkGiven(&file), err)
	}
	if err := strictyaml.Decode(&file, r, &s); err != nil {
		return Scenario{}, err
	}
	return s, nil
}

// normalize replaces words and lists with their canonical spellings.
func (s *Scenario) normalize() {
	s.Expect = strictyaml.Canonical(s.Expect, expectations)
	s.Require = canonicalRequire(s.Require)
	s.Faults = slices.Clone(s.Faults) // the caller of Run owns the original
	for i := range s.Faults {
		s.Faults[i].normalize()
	}
}

// checkGiven rejects a file without faults, and values that a default would silently replace.
func (s *Scenario) checkGiven(file *strictyaml.File) error {
	var errs []error
	if s.Faults == nil {
		errs = append(errs, strictyaml.At("faults", errors.New(`the list is missing; write "faults: []" for a run without faults`)))
	}
	if s.Redlock.RetryFor == 0 && file.Has("redlock.retry_for") {
		errs = append(errs, strictyaml.At("redlock.retry_for", errors.New("must not be zero; write -1s to turn the retries off")))
	}
	isZero := map[string]bool{
		"nodes": s.Nodes == 0, "clients": s.Clients == 0, "ttl": s.TTL == 0, "hold.max": s.Hold.Max == 0,
		"duration": s.Duration == 0, "recovery": s.Recovery == 0, "min_grants": s.MinGrants == 0, "require": s.Require == "",
	}
	for i, f := range s.Faults {
		path := faultPath(i)
		isZero[path+"for"], isZero[path+"every"] = f.For == 0, f.Every == 0
		isZero[path+"nodes"], isZero[path+"clients"] = f.Nodes == "", f.Clients == ""
	}
	for _, key := range slices.Sorted(maps.Keys(isZero)) {
		if isZero[key] && file.Has(key) {
			errs = append(errs, strictyaml.At(key, errors.New("must not be zero or empty; omit the key to use its default")))
		}
	}
	return errors.Join(errs...)
}

func faultPath(i int) string { return fmt.Sprintf("faults[%d].", i) }

func open(name string) (fs.File, error) {
	if info, err := os.Stat(name); err == nil && !info.IsDir() {
		return os.Open(name)
	}
	if shipped, err := scenarios.Files.Open(name + ".yaml"); err == nil {
		return shipped, nil
	}
	return nil, fmt.Errorf("%s is neither a file nor a shipped scenario (%s)", name, strings.Join(scenarios.Names(), ", "))
}

// withDefaults returns a normalized copy in which the fields that are zero have their defaults.
func (s Scenario) withDefaults() *Scenario {
	s.normalize()
	s.Name, s.Expect = cmp.Or(s.Name, "unnamed"), cmp.Or(s.Expect, expectSafe)
	s.Nodes, s.Clients, s.TTL = cmp.Or(s.Nodes, 5), cmp.Or(s.Clients, 3), cmp.Or(s.TTL, 2*time.Second)
	ttl := min(max(s.TTL, minTTL), maxTTL) // an invalid TTL must not make the defaults invalid too
	if s.Hold.Max == 0 {
		s.Hold = plan.Span{Min: cmp.Or(s.Hold.Min, ttl/100), Max: max(s.Hold.Min, ttl/10)}
	}
	needed, first := 10*time.Second, time.Duration(0)
	for i, f := range s.Faults {
		if i == 0 || f.At < first {
			first = f.At
		}
		needed = max(needed, f.At+f.For+time.Second)
	}
	needed = max(needed, first+ttl+4*(s.Hold.Max+s.Redlock.LossGuard)) // a fault can block the lock for one TTL
	s.Duration = cmp.Or(s.Duration, min(needed, time.Hour))
	s.Recovery = cmp.Or(s.Recovery, 2*ttl+s.Hold.Max+s.Redlock.RestartGuard+s.Redlock.LossGuard+3*time.Second)
	s.MinGrants = cmp.Or(s.MinGrants, min(max(int((s.Duration-first)/max(4*s.Hold.Max+s.Redlock.LossGuard, 1)), 2), 10))
	return &s
}

// check validates everything except the faults.
func (s *Scenario) check() error {
	var lossGuard error
	if s.Redlock.LossGuard != 0 && s.Nodes == 1 {
		lossGuard = strictyaml.At("redlock.loss_guard", errors.New("needs at least two nodes"))
	}
	return errors.Join(
		within("nodes", s.Nodes, 1, maxNodes),
		within("clients", s.Clients, 2, maxClients),
		within("ttl", s.TTL, minTTL, maxTTL),
		within("hold.max", s.Hold.Max, shortestHold, time.Hour),
		within("hold.min", s.Hold.Min, 0, s.Hold.Max, "hold.max"),
		within("duration", s.Duration, 100*time.Millisecond, time.Hour),
		within("redlock.node_timeout", s.Redlock.NodeTimeout, 0, s.TTL, "ttl"),
		within("redlock.retry_for", s.Redlock.RetryFor, -time.Hour, time.Hour),
		within("redlock.restart_guard", cmp.Or(s.Redlock.RestartGuard, s.TTL), s.TTL, time.Hour, "ttl"),
		within("redlock.loss_guard", cmp.Or(s.Redlock.LossGuard, s.TTL), s.TTL, time.Hour, "ttl"),
		lossGuard,
		within("recovery", s.Recovery, s.Hold.Max+50*time.Millisecond, 24*time.Hour, "hold", "redlock.restart_guard", "redlock.loss_guard"),
		within("min_grants", s.MinGrants, 2, 1_000_000),
		s.checkRequire(),
		strictyaml.OneOf("expect", s.Expect, expectations),
	)
}

// compile validates a scenario whose defaults have been applied, and returns its plan for a seed.
// The error has a line for each mistake.
func (s *Scenario) compile(seed uint64) (*plan.Plan, error) {
	think := plan.Span{Min: time.Millisecond, Max: min(max(s.Hold.Max/4, 5*time.Millisecond), time.Second)}
	p := &plan.Plan{
		Name: s.Name, About: s.Description, Class: history.InModel,
		Nodes: min(s.Nodes, maxNodes), Clients: min(s.Clients, maxClients), // schedule runs even if these are invalid
		Names: 1, TTLs: []time.Duration{s.TTL}, Length: s.Duration,
		Traffic:      plan.Traffic{Workers: 1, Hold: s.Hold, Think: think},
		RestartGuard: s.Redlock.RestartGuard, LossGuard: s.Redlock.LossGuard, Fencing: s.Redlock.Fencing,
		Floors: history.Floors{Grants: s.MinGrants, Contended: s.MinGrants, EachFault: 1},
	}
	if err := strictyaml.Join(s.check(), schedule(s.Faults, p, seed)); err != nil {
		return nil, err
	}
	if broken := assumptions.Broken(p); len(broken) > 0 {
		p.Class, p.Breaks = history.OutOfModel, assumptions.Describe(broken)
	}
	return p, nil
}

// within returns an error for key unless value is in the range [least, most]. The inputs are the
// keys from which the range is derived, so that a mistake in those keys causes no follow-on error.
func within[T cmp.Ordered](key string, value, least, most T, inputs ...string) error {
	if least <= value && value <= most {
		return nil
	}
	return strictyaml.DependsOn(strictyaml.At(key, fmt.Errorf("got %v, want %v to %v", value, least, most)), inputs...)
}
