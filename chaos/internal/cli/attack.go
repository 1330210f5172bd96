package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/cluster"
	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

// The limits of -ttl and of the guards in the default run.
const minTTL, maxTTL, maxGuard = 100 * time.Millisecond, time.Hour, 2 * maxTTL

// newDefaultMode returns the default run, or a soak test if it lasts for two rounds or more.
func newDefaultMode(f *flags) (mode, error) {
	attack := catalog.Attack{
		Nodes: f.nodes, Clients: f.clients, Length: f.duration, Faults: f.faults,
		TTL: f.ttl, NodeTimeout: f.nodeTimeout, RestartGuard: f.restartGuard, LossGuard: f.lossGuard,
	}
	round := f.round
	if !f.given["round"] {
		round = attack.Fitted(round)
	}
	if !f.given["duration"] {
		attack.Length = attack.Fitted(attack.Length)
	}

	shortestRun, shortestRound := attack.Scaled(5*time.Second), attack.Scaled(10*time.Second)+attack.WarmUp()
	switch {
	case f.given["ttl"] && (f.ttl < minTTL || f.ttl > maxTTL):
		return nil, fmt.Errorf("-ttl %v, want %v to %v", f.ttl, minTTL, maxTTL)
	case 2*f.nodeTimeout > attack.MinTTL():
		return nil, fmt.Errorf("-node-timeout %v needs a -ttl of %v or more", f.nodeTimeout, 2*f.nodeTimeout)
	case f.clients < 2 || f.clients > 20:
		return nil, fmt.Errorf("-clients %d, want 2 to 20", f.clients)
	case attack.Length < shortestRun:
		return nil, fmt.Errorf("-duration %v, want %v or more for this TTL", attack.Length, shortestRun)
	case round < shortestRound:
		return nil, fmt.Errorf("-round %v, want %v or more for these settings", round, shortestRound)
	}

	err := cmp.Or(
		validateGuard("-restart-guard", attack.RestartGuard, attack.MaxTTL()),
		validateGuard("-loss-guard", attack.LossGuard, attack.MaxTTL()),
		f.validateFaults(),
	)
	if err != nil {
		return nil, err
	}

	m := defaultMode{f.runner, attack}
	if rounds := int(attack.Length / round); rounds >= 2 {
		return &soakMode{defaultMode: m, rounds: rounds}, nil
	}
	return m, nil
}

// validateGuard returns an error if a guard is on and does not cover the TTL, or is too long.
func validateGuard(flag string, guard, ttl time.Duration) error {
	switch {
	case guard != 0 && guard < ttl:
		return fmt.Errorf("%s %v is shorter than the longest TTL, %v; raise it, or set -ttl", flag, guard, ttl)
	case guard > maxGuard:
		return fmt.Errorf("%s %v, want at most %v", flag, guard, maxGuard)
	}
	return nil
}

// validateFaults returns an error if -faults names a fault that the default run cannot inject.
func (f *flags) validateFaults() error {
	for _, name := range f.faults {
		switch fault, ok := plan.Find(name); {
		case !ok:
			return unknownFault(name)
		case fault.Drawn == plan.ByName:
			return fmt.Errorf("-faults %s: not part of the default run; plans that use it: %s", name, strings.Join(plansWith(name), ", "))
		case f.backend.name == "urls" && cluster.CanURLs(name) != nil: // before the user is asked to confirm the run
			return fmt.Errorf("-faults: %w", cluster.CanURLs(name))
		}
	}
	return nil
}

// unknownFault returns an error that suggests the faults that the user may mean.
func unknownFault(name string) error {
	var all []string
	for _, fault := range plan.Faults {
		all = append(all, fault.Name)
	}

	var usable, elsewhere []string
	for _, similar := range strictyaml.Nearest(name, all) {
		if fault, _ := plan.Find(similar); fault.Drawn == plan.ByName {
			elsewhere = append(elsewhere, similar)
		} else {
			usable = append(usable, similar)
		}
	}

	text := fmt.Sprintf("-faults %q is unknown, see -list", name)
	if len(usable) > 0 {
		text += "; try " + strings.Join(usable, " or ")
	}
	if len(elsewhere) > 0 {
		text += "; a -scenario file can inject " + humanize.Listed(elsewhere)
	}
	return errors.New(text)
}

func plansWith(fault string) (names []string) {
	const seeds = 20 // some plans choose their faults at random
	for _, m := range catalog.All {
		for seed := range uint64(seeds) {
			p := m.Make(seed, 5)
			if slices.Contains(p.Faults(), fault) {
				names = append(names, m.Name)
				break
			}
		}
	}
	return names
}
