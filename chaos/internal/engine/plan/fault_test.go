package plan_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func TestEveryFaultIsFullyDescribed(t *testing.T) {
	names := map[string]bool{}
	for _, f := range plan.Faults {
		require.NotEmpty(t, f.Name)
		require.False(t, names[f.Name], "%s: twice", f.Name)
		names[f.Name] = true
		require.NotEmpty(t, f.About, f.Name)
		require.NotZero(t, f.On, "%s: what it acts on", f.Name)
		require.NotZero(t, f.Late, "%s: how late requests may arrive", f.Name)
		require.NotZero(t, f.Drawn, "%s: which plans draw it", f.Name)
		require.Equal(t, f.On == plan.Messages, f.Proxy != nil, "%s: what a proxy does", f.Name)
		keepsCounters := plan.LossOf(f.Name) == plan.NoLoss || plan.LossOf(f.Name) == plan.LossOfLocks
		require.Equal(t, !keepsCounters, f.Forgets, "%s: whether it erases the fencing counters", f.Name)
	}
}

func TestEveryFaultIsInAPlan(t *testing.T) {
	in := map[string]bool{}
	for _, m := range catalog.All {
		for seed := range uint64(50) {
			p := m.Make(seed, 5)
			for _, fault := range p.Faults() {
				in[fault] = true
			}
		}
	}
	attack := (&catalog.Attack{Nodes: 5, Clients: 4, Length: time.Minute, Faults: catalog.AttackFaults()}).Plan(1)
	for _, fault := range attack.Faults() {
		in[fault] = true
	}
	for _, f := range plan.Faults {
		require.True(t, in[f.Name], f.Name)
	}
}

func TestAStepNeedsTheFieldsOfItsFault(t *testing.T) {
	maker, _ := catalog.Named("calm")
	for _, f := range plan.Faults {
		if f.Uses == 0 {
			continue
		}
		p := maker.Make(1, 5)
		s := f.Step(p.Length)
		p.Steps = []plan.Step{s}
		require.NoError(t, p.Validate(), f.Name)
		s.By, s.Rate, s.Reply = 0, 0, ""
		p.Steps = []plan.Step{s}
		require.ErrorContains(t, p.Validate(), f.Name)
	}
}
