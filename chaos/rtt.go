package main

import (
	"context"
	"fmt"

	"github.com/quorumlock/redlock/chaos/plan"
)

// runHighRTT checks the real transport for false outages. It uses simulated time whatever
// the backend is, because in real time a busy machine can exceed any timeout.
func (s *settings) runHighRTT(ctx context.Context) (int, error) {
	maker, _ := plan.Named("high-rtt")
	p := maker.Make(s.seed, s.nodes)
	fmt.Fprintf(s.out, "\nChecking for false outages on the real transport, in simulated time, with round trips of up to %v.\n\n",
		2*p.Network.Delay.Max)
	wire := settings{out: s.out, err: s.err, backend: "wire", folder: s.folder}
	return wire.runPlan(ctx, &p, s.seed)
}
