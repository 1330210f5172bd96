package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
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

	// Clients selects clients in the same way. A network fault affects all clients by default. A
	// client fault affects "holder" by default, which waits for a client that has the lock.
	Clients string `json:"clients" list:"true"`

	By    time.Duration `json:"by"`    // the size of a clock step, or the delay of messages
	Rate  float64       `json:"rate"`  // of a clock: 1.1 is 10% fast
	Reply string        `json:"reply"` // of "error-reply", such as "LOADING"
}

// maxSteps limits the number of faults in a run, counting repetitions.
const maxSteps = 1000

// schedule returns the steps of the faults, for a plan that has its nodes, clients and length.
func schedule(faults []Fault, p *plan.Plan, seed uint64) (steps []plan.Step, err error) {
	var exclusive []plan.Step // faults of servers that the scenario selects without the seed
	for i, f := range faults {
		path := faultPath(i)
		kind, err := f.kind(path)
		if err != nil {
			return nil, err
		}
		if !kind.Instant && f.Every == 0 {
			f.For = cmp.Or(f.For, p.Length-f.At)
		}
		if err := f.checkTimes(kind, path, p.Length); err != nil {
			return nil, err
		}
		for turn := 0; f.end() <= p.Length; turn++ {
			step, err := f.step(p, kind, path, chance.Dice(seed).For(uint64(i), uint64(turn)), turn)
			if err != nil {
				return nil, err
			}
			if steps = append(steps, step); len(steps) > maxSteps {
				return nil, strict.At(path+"every", fmt.Errorf("the scenario has more than %d faults, counting repetitions", maxSteps))
			}
			if kind.On == plan.Servers && !slices.Contains([]string{"", "one", "minority", "majority"}, f.Nodes) {
				if err := checkFree(&step, exclusive); err != nil {
					return nil, strict.At(path+"at", err)
				}
				exclusive = append(exclusive, step)
			}
			f.At += cmp.Or(f.Every, p.Length)
		}
	}
	return steps, nil
}

// end returns when the fault ends. An instant fault must also start before the scenario ends.
func (f Fault) end() time.Duration { return f.At + max(f.For, time.Millisecond) }

// checkTimes checks that the fault fits into a scenario of the given duration.
func (f Fault) checkTimes(kind plan.Fault, path string, duration time.Duration) error {
	err := within(path+"at", f.At, 0, duration-time.Millisecond)
	switch {
	case kind.Instant && f.For != 0:
		return strict.At(path+"for", fmt.Errorf("%s has no duration", f.Name))
	case !kind.Instant && f.For == 0 && f.Every != 0:
		return strict.At(path+"for", errors.New("a fault that repeats needs a duration"))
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

// checkFree returns an error if one of the other steps affects a server of s at the same time. The
// later fault would have to wait for the earlier one.
func checkFree(s *plan.Step, others []plan.Step) error {
	for _, other := range others {
		for _, node := range s.Nodes {
			if s.At < other.At+other.For && other.At < s.At+s.For && slices.Contains(other.Nodes, node) {
				return fmt.Errorf("node %d is already affected by %s at that time", node, other.Fault)
			}
		}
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
	case strings.ContainsAny(f.Reply, "\r\n"):
		return kind, strict.At(path+"reply", errors.New("want a single line"))
	}
	return kind, within(path+"rate", cmp.Or(f.Rate, 1), 0.01, 100)
}

// step selects the targets for one repetition of the fault.
func (f Fault) step(p *plan.Plan, kind plan.Fault, path string, dice chance.Dice, turn int) (s plan.Step, err error) {
	s = plan.Step{Fault: f.Name, At: f.At, For: f.For, By: f.By, Rate: f.Rate, Reply: f.Reply}
	if !kind.On.OfClients() {
		if s.Nodes, err = selectTargets(cmp.Or(f.Nodes, "one"), p.Nodes, dice.ForText("nodes"), turn); err != nil {
			return s, strict.At(path+"nodes", err)
		}
	}
	s.IfHeld = kind.On.OfClients() && cmp.Or(f.Clients, "holder") == "holder"
	if f.Clients != "" && !s.IfHeld {
		if s.Clients, err = selectTargets(f.Clients, p.Clients, dice.ForText("clients"), turn); err != nil {
			return s, strict.At(path+"clients", err)
		}
	}
	return s, nil
}

// selectTargets returns the numbers, from 1 to n, that a value of [Fault.Nodes] selects.
func selectTargets(selector string, n int, dice chance.Dice, turn int) (targets []int, err error) {
	if selector == "rolling" {
		return []int{turn%n + 1}, nil
	}
	if count, ok := map[string]int{"one": 1, "minority": (n - 1) / 2, "majority": n/2 + 1, "all": n}[selector]; ok {
		if count == 0 {
			return nil, fmt.Errorf("there is no minority of %d", n)
		}
		for i := range n { // selection sampling: every subset is equally likely
			if dice.For(uint64(i)).Int(n-i) < count-len(targets) {
				targets = append(targets, i+1)
			}
		}
		return targets, nil
	}
	for item := range strings.SplitSeq(selector, ",") {
		target, err := strconv.Atoi(strings.TrimSpace(item))
		if err != nil || target < 1 || target > n || slices.Contains(targets, target) {
			return nil, fmt.Errorf("got %q, want distinct numbers from 1 to %d, or one, minority, majority, all or rolling", selector, n)
		}
		targets = append(targets, target)
	}
	return targets, nil
}
