package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/strict"
	"github.com/quorumlock/redlock/chaos/plan"
	"github.com/quorumlock/redlock/chaos/testbed/chance"
)

// A Fault is one entry in a scenario's fault schedule.
type Fault struct {
	Name  string        `json:"fault"` // a name in [plan.Faults], such as "kill"
	At    time.Duration `json:"at"`    // when it starts
	For   time.Duration `json:"for"`   // by default, until the end; not for instant faults such as "flush"
	Every time.Duration `json:"every"` // if not zero, the fault repeats at this interval while it fits

	// Nodes selects the nodes of a node or network fault. It is a list of numbers from 1, such as
	// "1,2", or "all", or "one" (the default), "minority" or "majority", which the seed picks for
	// each repetition, or "rolling" for each node in turn.
	Nodes string `json:"nodes" list:"true"`

	// Clients selects clients in the same way, or is "holder", which waits for a client that has
	// the lock. The default is "all" for a network fault, and "holder" for a client fault.
	Clients string `json:"clients" list:"true"`

	By    time.Duration `json:"by"`    // the size of a clock step, or the delay of messages
	Rate  float64       `json:"rate"`  // of a clock: 1.1 is 10% fast
	Reply string        `json:"reply"` // of "error-reply", such as "LOADING"
}

// maxSteps limits the number of faults in a run, counting repetitions.
const maxSteps = 1000

// schedule returns the steps of the faults, for a plan that has no steps yet.
func schedule(faults []Fault, p *plan.Plan, seed uint64) (steps []plan.Step, err error) {
	// Faults whose nodes the seed picks come last, so that they can avoid the nodes of the others.
	for _, picked := range []bool{false, true} {
		for i, f := range faults {
			if slices.Contains([]string{"", "one", "minority", "majority"}, f.Nodes) != picked {
				continue
			}
			if steps, err = f.appendSteps(steps, p, faultPath(i), chance.Dice(seed).For(uint64(i))); err != nil {
				return nil, err
			}
		}
	}
	return steps, nil
}

// appendSteps appends a step for each repetition of the fault. path is the prefix of its keys.
func (f Fault) appendSteps(steps []plan.Step, p *plan.Plan, path string, dice chance.Dice) ([]plan.Step, error) {
	kind, err := f.kind(path)
	if err != nil {
		return nil, err
	}
	if !kind.Instant && f.Every == 0 {
		f.For = cmp.Or(f.For, p.Length-f.At)
	}
	if err := f.checkFits(p, kind, path); err != nil {
		return nil, err
	}
	for turn := 0; f.end() <= p.Length; turn++ {
		var busy []int
		for _, s := range steps {
			if f.At < s.At+max(s.For, time.Millisecond) && s.At < f.end() && excludes(f.Name, s.Fault) {
				busy = append(busy, s.Nodes...)
			}
		}
		step, err := f.step(p, kind, path, targets{dice.For(uint64(turn)), turn, busy})
		if err != nil {
			return nil, err
		}
		if steps = append(steps, step); len(steps) > maxSteps {
			return nil, strict.At(path+"every", fmt.Errorf("the scenario has more than %d faults, counting repetitions", maxSteps))
		}
		f.At += cmp.Or(f.Every, p.Length)
	}
	return steps, nil
}

// excludes reports whether two faults cannot affect the same node at the same time.
func excludes(a, b string) bool {
	x, _ := plan.Find(a)
	y, _ := plan.Find(b)
	return x.On == plan.Servers && y.On == plan.Servers
}

// end returns when the fault ends. An instant fault must also start before the scenario ends.
func (f Fault) end() time.Duration { return f.At + max(f.For, time.Millisecond) }

// checkFits checks the fault against the plan's length and options.
func (f Fault) checkFits(p *plan.Plan, kind plan.Fault, path string) error {
	duration := p.Length
	err := within(path+"at", f.At, 0, duration-time.Millisecond)
	switch {
	case kind.Instant && f.For != 0:
		return strict.At(path+"for", fmt.Errorf("%s has no duration", f.Name))
	case !kind.Instant && f.For == 0 && f.Every != 0:
		return strict.At(path+"for", errors.New("a fault that repeats needs this key"))
	case f.Every == 0 && (f.Nodes == "rolling" || f.Clients == "rolling"):
		return strict.At(path+"every", errors.New("a rolling fault needs an interval"))
	case f.Name == plan.RestartLate && f.For <= p.MaxTTL():
		return strict.At(path+"for", fmt.Errorf("got %v, want more than the TTL; or use %s", f.For, plan.RestartForget))
	case f.Name == plan.LoseFences && !p.Fencing:
		return strict.At(path+"fault", errors.New(`lose-fences needs "redlock: {fencing: true}"`))
	case !kind.Instant:
		err = cmp.Or(err, within(path+"for", f.For, time.Millisecond, duration-f.At))
	}
	if err != nil {
		return fmt.Errorf("%w, because the duration is %v", err, duration)
	}
	if f.Every != 0 && (f.Every <= f.For || f.Every > duration-f.end()) {
		return strict.At(path+"every", fmt.Errorf("got %v, want an interval that is longer than the fault and lets it repeat within %v", f.Every, duration))
	}
	return nil
}

// kind looks the fault up, and checks that it has exactly the parameters that it uses.
func (f Fault) kind(path string) (plan.Fault, error) {
	kind, ok := plan.Find(f.Name)
	if !ok {
		var names []string
		for _, known := range plan.Faults {
			names = append(names, known.Name)
		}
		return kind, strict.At(path+"fault", fmt.Errorf("got %q, want one of %s", f.Name, strings.Join(names, ", ")))
	}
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
			return kind, strict.At(path+p.key, fmt.Errorf("%s needs this key", f.Name))
		}
		if p.given && !p.needs && !p.allows {
			return kind, strict.At(path+p.key, fmt.Errorf("%s does not use this key", f.Name))
		}
	}
	switch {
	case f.By < 0 && f.Name != plan.ClockJump && f.Name != plan.ClientClockJump:
		return kind, strict.At(path+"by", fmt.Errorf("got %v, want a positive duration", f.By))
	case f.Rate == 1:
		return kind, strict.At(path+"rate", errors.New("a rate of 1 changes nothing"))
	case strings.ContainsAny(f.Reply, "\r\n"):
		return kind, strict.At(path+"reply", errors.New("want a single line"))
	}
	return kind, within(path+"rate", cmp.Or(f.Rate, 1), 0.01, 100)
}

// step returns one repetition of the fault.
func (f Fault) step(p *plan.Plan, kind plan.Fault, path string, t targets) (s plan.Step, err error) {
	s = plan.Step{Fault: f.Name, At: f.At, For: f.For, By: f.By, Rate: f.Rate, Reply: f.Reply}
	if !kind.On.OfClients() {
		if s.Nodes, err = t.choose(cmp.Or(f.Nodes, "one"), p.Nodes); err != nil {
			return s, strict.At(path+"nodes", err)
		}
	}
	s.IfHeld = f.Clients == "holder" || f.Clients == "" && kind.On.OfClients()
	if f.Clients != "" && !s.IfHeld {
		t.dice = t.dice.ForText("clients")
		if s.Clients, err = t.choose(f.Clients, p.Clients); err != nil {
			return s, strict.At(path+"clients", err)
		}
	}
	return s, nil
}
