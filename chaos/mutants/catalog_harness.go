package main

import "github.com/quorumlock/redlock/chaos/internal/engine/check"

// Bugs in the chaos harness itself: faults that have no effect, and clients that skip part of their
// workload. The harness must report such a run as inconclusive.
var harnessMutants = []Mutant{
	{
		Name: "suite-slow-is-not", Breaks: "the fault that slows a node down does not delay its replies",
		Edits: []Edit{{
			"chaos/internal/ourlock/sim/message.go", "+ m.slow.sum\n", "+ hit(0*m.slow.sum)\n",
		}},
		Trials: simulated("long-work", "orphans"), Killers: []string{string(check.ProvedNothing)},
	},
	{
		Name: "suite-late-is-not", Breaks: "the late-deliver fault does not delay requests",
		Edits: []Edit{{
			"chaos/internal/ourlock/sim/message.go", "transit += m.late.sum", "reached()",
		}},
		Trials: simulated("network", "orphans"), Killers: []string{string(check.ProvedNothing)},
	},
	{
		Name: "suite-clock-rate-stays", Breaks: "a clock rate fault does not change the clock's rate",
		Edits: []Edit{{
			"chaos/internal/ourlock/sim/fault.go", "func() { s.clock.SetRate(rate); s.rate = rate }", "func() { _ = hit(rate) }",
		}},
		Trials: simulated("drift"), Killers: []string{string(check.ProvedNothing)},
	},
	{
		Name: "suite-pause-is-none", Breaks: "the pause-client fault does not pause the client",
		Edits: []Edit{{
			"chaos/internal/ourlock/traffic/worker/gate.go", "		g.opened = make(chan struct{})\n", "		reached()\n",
		}},
		Trials: simulated("short-pause"), Killers: []string{string(check.ProvedNothing)},
	},
	{
		Name: "suite-never-extends", Breaks: "the workload skips its manual Extend calls",
		Edits: []Edit{{
			"chaos/internal/ourlock/traffic/worker/worker.go", "		if extend && i == 0 {\n", "		if extend && i == 0 && hit(false) {\n",
		}},
		Trials: simulated("calm"), Killers: []string{string(check.ProvedNothing)},
	},
}
