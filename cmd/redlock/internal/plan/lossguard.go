package plan

import (
	"fmt"
	"io"
	"time"

	"github.com/quorumlock/redlock/internal/tools/cost"
	"github.com/quorumlock/redlock/internal/tools/duration"
	"github.com/quorumlock/redlock/quorum"
)

// A tolerance says how many nodes may be down under the loss guard.
type tolerance struct {
	WithoutDelay int     `json:"down_without_delay"`
	AtMost       int     `json:"down_at_most"`
	Delayed      float64 `json:"delayed_minutes_a_year"`
}

// addLossGuard adds the cost of the loss guard to the plan, given the plan's longest TTL.
func (p *plan) addLossGuard(ttl time.Duration) {
	s := p.settings
	delay := cost.GuardWindow(s.masters.LossGuard)
	p.LossGuard, p.LossDelay = millis(roundUp(s.masters.LossGuard, time.Millisecond)), millis(delay)
	for i, f := range p.Fleets {
		p.Fleets[i].LossGuard = &tolerance{
			WithoutDelay: cost.DownWithoutDelay(f.Nodes), AtMost: f.Nodes - quorum.Majority(f.Nodes),
			Delayed: cost.DelayedShare(f.Nodes, float64(s.down)) * minutesAYear,
		}
	}
	warn := func(problem string) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("with 1 of 3 or 2 of 5 nodes down, the loss guard's delay of %v plus %s", p.LossDelay, problem))
	}
	if delay > s.period-s.job.most {
		warn(fmt.Sprintf("a %s job exceeds -period %s, so runs that share a lock are late or missed", duration.Format(s.job.most), duration.Format(s.period)))
	}
	if delay > s.crashWait-ttl {
		warn(fmt.Sprintf("the TTL of %s exceeds -crash-wait %s", duration.Format(ttl), duration.Format(s.crashWait)))
	}
}

func (p *plan) printLossGuard(t io.Writer) {
	fmt.Fprintf(t, "\nloss guard %v: no extra commands for a free lock on healthy nodes; a delay lasts %v per acquisition\n", p.LossGuard, p.LossDelay)
	fmt.Fprintln(t, "nodes\tdown without delay\tdown at most\tlocks delayed (minutes/year)")
	for _, f := range p.Fleets {
		fmt.Fprintf(t, "%d\t%d\t%d\t%.5g\n", f.Nodes, f.LossGuard.WithoutDelay, f.LossGuard.AtMost, f.LossGuard.Delayed)
	}
}
