package assumptions_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/internal/engine/assumptions"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func TestEveryNamedPlanBreaksExactlyWhatItDeclares(t *testing.T) {
	for _, m := range catalog.All {
		for seed := range uint64(12) {
			p := m.Make(seed, 3+2*int(seed%3))
			assert.Equal(t, p.Breaks, strings.Join(assumptions.Broken(&p), ", "), "%s, seed %d", m.Name, seed)
		}
	}
}

func TestAssumptionsDependOnThePlanAsAWhole(t *testing.T) {
	fastNode, slowClient := plan.Step{Fault: plan.ClockRate, Nodes: []int{1}, Rate: 1.008}, plan.Step{Fault: plan.ClientClockRate, Rate: 0.992}
	for name, test := range map[string]struct {
		plan plan.Plan
		want []string
	}{
		"a fast node":              {plan.Plan{Steps: []plan.Step{fastNode}}, nil},
		"a slow client":            {plan.Plan{Steps: []plan.Step{slowClient}}, nil},
		"both":                     {plan.Plan{Steps: []plan.Step{fastNode, slowClient}}, []string{"A1"}},
		"both, with a large drift": {plan.Plan{Steps: []plan.Step{fastNode, slowClient}, Drift: 0.02}, nil},
		"a node rate":              {plan.Plan{NodeRates: []float64{1, 1.1}}, []string{"A1"}},
		"members in another order": {plan.Plan{Members: [][]int{{3, 1, 2}}}, nil},
		"fewer members":            {plan.Plan{Members: [][]int{{1, 2}}}, []string{"A0"}},
		"several faults":           {plan.Plan{Steps: []plan.Step{{Fault: plan.Flush}, {Fault: plan.ClockJump}, {Fault: plan.Evict}}}, []string{"A1", "A2"}},
	} {
		p := test.plan
		p.Nodes, p.Clients, p.TTLs = 3, 2, []time.Duration{time.Second}
		assert.Equal(t, test.want, assumptions.Broken(&p), name)
	}
}

func TestTheLossGuardMasksOneNodePerWindow(t *testing.T) {
	const ms = time.Millisecond
	one, two := []int{1}, []int{2}
	for name, test := range map[string]struct {
		step plan.Step // in addition to a flush of node 1 at 2 s
		want string
	}{
		"the same node":          {plan.Step{Fault: plan.ClockJump, At: 2001 * ms, By: ms, Nodes: one}, ""},
		"after the window":       {plan.Step{Fault: plan.Evict, At: 3013 * ms, Nodes: two}, ""},
		"within the window":      {plan.Step{Fault: plan.Evict, At: 3011 * ms, Nodes: two}, "A2"},
		"two nodes at once":      {plan.Step{Fault: plan.Flush, Nodes: []int{2, 3}}, "A2"},
		"an earlier large step":  {plan.Step{Fault: plan.ClockJump, At: 900 * ms, By: 1000 * ms, Nodes: two}, ""},
		"a step that acts later": {plan.Step{Fault: plan.ClockJump, At: 900 * ms, By: 500 * ms, Nodes: two}, "A1 A2"},
		"a stale snapshot":       {plan.Step{Fault: plan.RestartStale, Nodes: one}, "A2"},
		"replayed requests":      {plan.Step{Fault: plan.Duplicate, Nodes: one}, "A2"},
		"a fast client":          {plan.Step{Fault: plan.ClientClockRate, Rate: 2}, "A2"},
	} {
		p := plan.Plan{Nodes: 3, Clients: 2, TTLs: []time.Duration{time.Second}, LossGuard: time.Second}
		p.Steps = []plan.Step{{Fault: plan.Flush, At: 2 * time.Second, Nodes: one}, test.step}
		assert.Equal(t, test.want, strings.Join(assumptions.Broken(&p), " "), name)
	}
}

func TestBothGuardsMaskAnyRestartsAndOneOtherLoss(t *testing.T) {
	for want, flushed := range map[string][]int{"": {1}, "A2": {1, 2}} {
		p := plan.Plan{Nodes: 3, Clients: 2, TTLs: []time.Duration{time.Second}, LossGuard: time.Second, RestartGuard: time.Second}
		p.Steps = []plan.Step{{Fault: plan.Flush, Nodes: flushed}, {Fault: plan.RestartStale, Nodes: []int{2, 3}}}
		assert.Equal(t, want, strings.Join(assumptions.Broken(&p), " "))
	}
}

func TestAssumptionsAreDescribedWithTheirTopics(t *testing.T) {
	assert.Equal(t, "assumption A1 (clocks)", assumptions.Describe([]string{"A1"}))
	assert.Equal(t, "assumptions A0 (membership) and A2 (memory)", assumptions.Describe([]string{"A0", "A2"}))
}
