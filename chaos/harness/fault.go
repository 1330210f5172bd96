package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/internal/testbed/seeded"
)

// A Fault is one entry in a scenario's fault schedule.
//
// Faults of a server's state, such as "kill", "pause" and "flush", cannot overlap on one node.
// "evict", "lose-fences" and the client clock faults work only with the driver [Redlock].
//
// A run is inconclusive unless each fault meets the lock as follows. One injection with the same "by",
// "rate" and number of targets is enough.
//
//   - A fault of the network must not end before the first grant.
//   - A fault of a server or its clock must meet a hold. The first injection waits for a holder, for
//     at most Hold.Max.
//   - After a loss of keys, the hold must outlast the fault by the time of the run's fastest
//     acquisition, unless the node stays down for over a TTL.
//   - For a clock fault that can break the lock, the hold must last until the keys of its acquisition
//     can expire. The check "validity" replaces such a hold for "clock-rate".
//   - A fault of a client must meet that client's hold. A crash also counts during the client's call,
//     or during another fault.
//
// A hold whose lock expires or is lost is always long enough. The harness does not judge whether a fault
// is large enough, or hits enough nodes, to be worth testing.
//
// In a scenario, a connection that has lost a message to "partition", "drop-request" or "drop-reply" is
// closed when that fault ends. After [Cluster.Inject], such a connection stays silent.
type Fault struct {
	Name  string        `json:"fault"` // a name that "chaos -list" prints, such as "kill", in any case
	At    time.Duration `json:"at"`    // when it starts
	For   time.Duration `json:"for"`   // its length, by default until the end; not for instant faults
	Every time.Duration `json:"every"` // if not zero, the fault repeats at this interval while it fits

	// Nodes selects the nodes of a node or network fault. It is a list of numbers from 1 and
	// ranges, such as "1,2" or "1-2,4", or "all", or "one" (the default), "minority" or "majority",
	// which the seed picks for each repetition, or "rolling" for each node in turn.
	Nodes string `json:"nodes" list:"true"`

	// Clients selects clients in the same way, or is "holder", which waits for a client that has
	// the lock. The default is "all" for a network fault, and "holder" for a client fault.
	Clients string `json:"clients" list:"true"`

	// By is the size of a clock step, or the delay of messages. For "forget", it is the idle time
	// after which a connection is dropped.
	By time.Duration `json:"by"`

	Rate  float64 `json:"rate"`  // the clock's rate: 1.1 is 10% fast
	Reply string  `json:"reply"` // the error for "error-reply", such as "LOADING"
}

// normalize replaces the fault's name and targets with their canonical spellings.
func (f *Fault) normalize() {
	f.Name = strictyaml.Canonical(f.Name, faultNames())
	f.Nodes, f.Clients = canonicalSelector(f.Nodes), canonicalSelector(f.Clients)
}

// maxSteps limits the number of faults in a run, counting repetitions.
const maxSteps = 1000

// A scheduler adds the steps of faults to a plan.
type scheduler struct {
	*plan.Plan
	origins []string // for each step, its fault's key in the file, such as "faults[0]"
}

// schedule validates the faults, and adds their steps to a plan that has no steps yet.
func schedule(faults []Fault, p *plan.Plan, seed uint64) error {
	s := scheduler{Plan: p}
	var errs []error
	// Schedule faults with randomly picked nodes last, so that they can avoid the nodes that other
	// faults use.
	for _, picked := range []bool{false, true} {
		for i, f := range faults {
			if slices.Contains([]string{"", "one", "minority", "majority"}, f.Nodes) == picked {
				errs = append(errs, s.add(f, faultPath(i), seeded.Dice(seed).For(uint64(i))))
			}
		}
	}
	return errors.Join(errs...)
}

// add adds a step for each repetition of the fault. path, such as "faults[0].", prefixes the keys
// in error messages.
func (s *scheduler) add(f Fault, path string, dice seeded.Dice) error {
	kind, err := f.kind(path)
	if !kind.Instant && f.Every == 0 {
		f.For = cmp.Or(f.For, s.Length-f.At)
	}
	if err := errors.Join(err, f.checkFits(s.Plan, kind, path)); err != nil {
		return err
	}
	origin := strings.TrimSuffix(path, ".")
	for turn := 0; f.end() <= s.Length && len(s.Steps) <= maxSteps; turn++ {
		var busy []int
		inputs := []string{"duration", origin}
		for i, other := range s.Steps {
			if f.At < other.At+max(other.For, time.Millisecond) && other.At < f.end() && excludes(f.Name, other.Fault) {
				busy, inputs = append(busy, other.Nodes...), append(inputs, s.origins[i])
			}
		}
		step, err := f.step(s.Plan, kind, path, targets{dice.For(uint64(turn)), turn, busy})
		if err != nil {
			return strictyaml.DependsOn(err, inputs...)
		}
		s.Steps, s.origins = append(s.Steps, step), append(s.origins, origin)
		if len(s.Steps) > maxSteps {
			return strictyaml.DependsOn(strictyaml.At(path+"every", fmt.Errorf("the scenario has more than %d faults, counting repetitions", maxSteps)), inputs...)
		}
		f.At += cmp.Or(f.Every, s.Length)
	}
	return nil
}

// excludes reports whether two faults cannot affect the same node at the same time.
func excludes(a, b string) bool {
	x, _ := plan.Find(a)
	y, _ := plan.Find(b)
	return x.On == plan.Servers && y.On == plan.Servers
}

// end returns when the fault ends. An instant fault counts as 1 ms long, so that it must start
// before the scenario ends.
func (f Fault) end() time.Duration { return f.At + max(f.For, time.Millisecond) }

// step returns one repetition of the fault.
func (f Fault) step(p *plan.Plan, kind plan.Fault, path string, t targets) (plan.Step, error) {
	s := plan.Step{Fault: f.Name, At: f.At, For: f.For, By: f.By, Rate: f.Rate, Reply: f.Reply}
	var nodesErr, clientsErr error
	if !kind.On.OfClients() {
		s.Nodes, nodesErr = t.choose(cmp.Or(f.Nodes, "one"), p.Nodes)
	}
	s.IfHeld = f.Clients == "holder" || f.Clients == "" && kind.On.OfClients()
	if f.Clients != "" && !s.IfHeld {
		t.dice = t.dice.ForText("clients")
		s.Clients, clientsErr = t.choose(f.Clients, p.Clients)
	}
	return s, errors.Join(
		strictyaml.DependsOn(strictyaml.At(path+"nodes", nodesErr), "nodes"),
		strictyaml.DependsOn(strictyaml.At(path+"clients", clientsErr), "clients"),
	)
}

func faultNames() (names []string) {
	for _, known := range plan.Faults {
		names = append(names, known.Name)
	}
	return names
}

// checkFits checks the fault's times and targets against the plan. kind is zero if the fault's
// name is unknown.
func (f Fault) checkFits(p *plan.Plan, kind plan.Fault, path string) error {
	_, targetsErr := f.step(p, kind, path, targets{})
	var fencing error
	if plan.LossOf(kind.Name) == plan.LossOfCounters && !p.Fencing {
		fencing = strictyaml.At(path+"fault", fmt.Errorf(`%s needs "redlock: {fencing: true}"`, f.Name))
	}
	return errors.Join(
		fits(path+"at", f.At, 0, p.Length-time.Millisecond, p),
		strictyaml.DependsOn(f.checkFor(p, kind, path), path+"fault"),
		f.checkEvery(p, path),
		checkSpelling(path+"nodes", f.Nodes, nodeWords),
		checkSpelling(path+"clients", f.Clients, clientWords),
		targetsErr,
		strictyaml.DependsOn(fencing, "redlock.fencing"),
	)
}

// fits is like within, for a range that depends on the plan's length.
func fits(key string, value, least, most time.Duration, p *plan.Plan) error {
	if least <= value && value <= most {
		return nil
	}
	return strictyaml.DependsOn(strictyaml.At(key, fmt.Errorf("got %v, want %v to %v, because the duration is %v", value, least, most, p.Length)), "duration")
}

func (f Fault) checkFor(p *plan.Plan, kind plan.Fault, path string) error {
	switch {
	case kind.Instant && f.For != 0:
		return strictyaml.At(path+"for", fmt.Errorf("%s has no duration", f.Name))
	case kind.Instant:
		return nil
	case f.For == 0 && f.Every != 0:
		return strictyaml.At(path+"for", errors.New("a fault that repeats needs this key"))
	case f.Name == plan.RestartLate && f.For <= p.MaxTTL():
		err := fmt.Errorf("got %v, want more than the TTL; or use %s", f.For, plan.RestartForget)
		return strictyaml.DependsOn(strictyaml.At(path+"for", err), "ttl", "duration", path+"at")
	}
	return strictyaml.DependsOn(fits(path+"for", f.For, time.Millisecond, p.Length-f.At, p), path+"at")
}

func (f Fault) checkEvery(p *plan.Plan, path string) error {
	switch {
	case f.Every == 0 && (f.Nodes == "rolling" || f.Clients == "rolling"):
		return strictyaml.At(path+"every", errors.New("a rolling fault needs an interval"))
	case f.Every != 0 && (f.Every <= f.For || f.Every > p.Length-f.end()):
		err := fmt.Errorf("got %v, want an interval that is longer than the fault and lets it repeat within %v", f.Every, p.Length)
		return strictyaml.DependsOn(strictyaml.At(path+"every", err), "duration", path+"at", path+"for")
	}
	return nil
}

// kind looks the fault up, and checks that it has exactly the parameters that it uses.
func (f Fault) kind(path string) (plan.Fault, error) {
	kind, ok := plan.Find(f.Name)
	if !ok {
		return kind, strictyaml.OneOf(path+"fault", f.Name, faultNames())
	}
	var errs []error
	for _, p := range []struct {
		key                  string
		given, needs, allows bool
	}{
		{"by", f.By != 0, kind.Uses&plan.UsesBy != 0, f.Name == plan.Duplicate},
		{"rate", f.Rate != 0, kind.Uses&plan.UsesRate != 0, false},
		{"reply", f.Reply != "", kind.Uses&plan.UsesReply != 0, false},
		{"nodes", f.Nodes != "", false, !kind.On.OfClients()},
		{"clients", f.Clients != "", false, kind.On.OfClients() || kind.On == plan.Messages},
	} {
		if p.needs && !p.given {
			errs = append(errs, strictyaml.At(path+p.key, fmt.Errorf("%s needs this key", f.Name)))
		}
		if p.given && !p.needs && !p.allows {
			errs = append(errs, strictyaml.At(path+p.key, fmt.Errorf("%s does not use this key", f.Name)))
		}
	}
	switch { // no fault uses more than one of these parameters
	case f.By < 0 && f.Name != plan.ClockJump && f.Name != plan.ClientClockJump:
		errs = append(errs, strictyaml.At(path+"by", fmt.Errorf("got %v, want a positive duration", f.By)))
	case f.Rate == 1:
		errs = append(errs, strictyaml.At(path+"rate", errors.New("a rate of 1 changes nothing")))
	case strings.ContainsAny(f.Reply, "\r\n"):
		errs = append(errs, strictyaml.At(path+"reply", errors.New("want a single line")))
	}
	return kind, errors.Join(append(errs, within(path+"rate", cmp.Or(f.Rate, 1), 0.01, 100))...)
}
