package catalog_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
)

func makePlan(t *testing.T, name string, seed uint64, nodes int) plan.Plan {
	t.Helper()
	maker, ok := catalog.Named(name)
	require.True(t, ok, name)
	return maker.Make(seed, nodes)
}

func TestRestartGuardDiffersFromRestartForgetOnlyInTheGuard(t *testing.T) {
	off, on := makePlan(t, "restart-forget", 1, 5), makePlan(t, "restart-guard", 1, 5)
	require.Zero(t, off.RestartGuard)
	off.RestartGuard = off.MaxTTL()
	off.Name, off.About, off.Expect, off.Class, off.Breaks = on.Name, on.About, on.Expect, on.Class, on.Breaks
	require.Equal(t, off, on)
}

func TestAGuardBelowTheLongestTTLIsInvalid(t *testing.T) {
	p := makePlan(t, "restart-guard", 1, 5)
	p.RestartGuard--
	require.ErrorContains(t, p.Validate(), "restart guard")
	p.RestartGuard, p.LossGuard = 0, p.RestartGuard
	require.ErrorContains(t, p.Validate(), "loss guard")
}

func TestTheLossGuardIsInvalidForAClientWithOneNode(t *testing.T) {
	p := makePlan(t, "losses", 1, 3)
	p.Members = [][]int{{2}}
	require.ErrorContains(t, p.Validate(), "at least two nodes")
}

func TestRandomRestartsOfANodeNeverOverlap(t *testing.T) {
	restarts := []string{plan.Kill, plan.RestartForget, plan.RestartLate, plan.RestartStale}
	for _, nodes := range []int{1, 3, 5} {
		for seed := range uint64(500) {
			p := makePlan(t, catalog.RestartsName, seed, nodes)
			require.NoError(t, p.Validate())
			require.Contains(t, p.Faults(), plan.RestartStale)
			last := map[int]plan.Step{}
			for _, s := range p.Steps {
				if slices.Contains(restarts, s.Fault) {
					before := last[s.Nodes[0]]
					require.Greater(t, s.At, before.At+before.For, "seed %d", seed)
					last[s.Nodes[0]] = s
				}
			}
		}
	}
}
