package assume_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/internal/assume"
	"github.com/quorumlock/redlock/chaos/plan"
)

func TestEveryNamedPlanBreaksExactlyWhatItDeclares(t *testing.T) {
	for _, m := range plan.Catalog {
		for seed := range uint64(12) {
			p := m.Make(seed, 3+2*int(seed%3))
			assert.Equal(t, p.Breaks, strings.Join(assume.Broken(&p), ", "), "%s, seed %d", m.Name, seed)
		}
	}
}

func TestAssumptionsDependOnThePlanAsAWhole(t *testing.T) {
	fastNode, slowClient := plan.Step{Fault: plan.ClockRate, Rate: 1.008}, plan.Step{Fault: plan.ClientClockRate, Rate: 0.992}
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
		assert.Equal(t, test.want, assume.Broken(&p), name)
	}
}

func TestAssumptionsAreDescribedWithTheirTopics(t *testing.T) {
	assert.Equal(t, "assumption A1 (clocks)", assume.Describe([]string{"A1"}))
	assert.Equal(t, "assumptions A0 (membership) and A2 (memory)", assume.Describe([]string{"A0", "A2"}))
}
