package harness

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/engine/strictyaml"
)

// The values of [Scenario.Require].
const (
	requireGrants   = "grants"
	requireHolds    = "holds"
	requireValidity = "validity"
)

var requirements = []string{requireGrants, requireHolds, requireValidity}

// canonicalRequire returns a value of [Scenario.Require] with its words in lower case.
func canonicalRequire(list string) string {
	var items []string
	for item := range strings.SplitSeq(list, ",") {
		items = append(items, strictyaml.Canonical(item, requirements))
	}
	return strings.Join(items, ",")
}

// requires reports whether a normalized scenario has the requirement.
func (s *Scenario) requires(requirement string) bool {
	return slices.Contains(strings.Split(s.Require, ","), requirement)
}

// requiresLiveness reports whether a normalized scenario has a requirement that sets time limits.
func (s *Scenario) requiresLiveness() bool {
	return s.requires(requireGrants) || s.requires(requireHolds)
}

// checkRequire validates Require in a scenario whose defaults have been applied.
func (s *Scenario) checkRequire() error {
	if s.Require == "" {
		return nil
	}
	for item := range strings.SplitSeq(s.Require, ",") {
		if err := strictyaml.OneOf("require", item, requirements); err != nil {
			return err
		}
	}
	switch guards := s.Redlock.RestartGuard + s.Redlock.LossGuard; {
	case !s.requires(requireGrants):
		return nil
	case s.Nodes < 3:
		err := errors.New("grants needs at least three nodes, so that a minority can fail")
		return strictyaml.DependsOn(strictyaml.At("require", err), "nodes")
	case s.Recovery < guards:
		err := fmt.Errorf("grants needs a recovery of at least %v, because the guards may delay a grant for that long", guards)
		return strictyaml.DependsOn(strictyaml.At("require", err), "recovery", "redlock.restart_guard", "redlock.loss_guard")
	}
	return nil
}

// useNetworkFaults replaces the faults that stop a server with network faults that look the same to
// a client. It changes the faults in place.
func (s *Scenario) useNetworkFaults() {
	replacements := map[string]string{plan.Pause: plan.Partition, plan.Kill: plan.Reset}
	for i, f := range s.Faults {
		s.Faults[i].Name = cmp.Or(replacements[f.Name], f.Name)
	}
}
