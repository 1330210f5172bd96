//go:build !race

package sim_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/catalog"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/sim"
)

var repeat = flag.Int("sim.repeat", 0, "how often TestTheSameSeedMakesTheSameHistory runs each seed")

// Goroutines that are runnable at the same instant are reordered by the race detector, and by
// preemption on a busy machine. A test in chaos/mutants runs this test with both disabled.
func TestTheSameSeedMakesTheSameHistory(t *testing.T) {
	if *repeat == 0 {
		t.Skip("needs a runtime without preemption: go test -run TheSameSeed ./chaos/mutants")
	}
	calls, _ := catalog.Named("calls")
	restarts, _ := catalog.Named(catalog.RestartsName)
	losses, _ := catalog.Named("losses")
	for seed := range uint64(30) {
		p := catalog.Random(seed, 5)
		switch {
		case seed >= 25:
			p = losses.Make(seed, 5)
		case seed >= 20:
			p = restarts.Make(seed, 5)
		case seed%5 == 0:
			p = calls.Make(seed, 5)
		}
		var first *history.History
		for i := range *repeat {
			var h *history.History
			t.Run(fmt.Sprintf("seed=%d/%d", seed, i), func(t *testing.T) { h = sim.Run(t, &p, seed) })
			if first == nil {
				first = h
			}
			require.Equal(t, first.Events, h.Events)
			require.Equal(t, first.Hash(), h.Hash())
		}
	}
}
