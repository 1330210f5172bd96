package plan

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/doctor"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/masters"
	"github.com/quorumlock/redlock/internal/lock/lease"
	"github.com/quorumlock/redlock/internal/tools/cost"
	"github.com/quorumlock/redlock/internal/tools/duration"
	"github.com/quorumlock/redlock/quorum"
)

// step is the multiple to which TTLs are rounded up.
const step = 5 * time.Second

type settings struct {
	masters   masters.Settings
	rtt, job  span
	ttl       time.Duration // 0 to choose a TTL
	crashWait time.Duration
	outage    time.Duration
	grace     time.Duration
	period    time.Duration
	down      percent
	json      bool

	retryFor time.Duration // -retry-for as in redlock.Options; 0 if the plan chooses the value
}

// Command returns redlock plan.
func Command() *cli.Command {
	s := &settings{
		job: span{time.Minute, time.Minute}, crashWait: time.Minute, outage: 10 * time.Second,
		grace: longestDefaultGrace, period: 24 * time.Hour, down: 0.001,
	}
	duration := func(to *time.Duration, name, usage string) cli.Flag {
		return input.Duration(to, input.Spec{Name: name, Usage: usage})
	}
	return &cli.Command{
		Name:        "plan",
		Usage:       "calculate the TTL and node timeout for a job",
		UsageText:   "redlock plan [options]",
		Description: help,
		Flags: append(s.masters.Flags(),
			s.masters.RestartGuardFlag(),
			s.masters.LossGuardFlag(),
			input.Var(&s.rtt, parseSpan, input.Spec{Name: "rtt", Usage: "write latency as `P50/P99.9`", Default: "measured"}),
			input.Var(&s.job, parseSpan, input.Spec{Name: "job", Usage: "job duration as `P50/P99`", Default: s.job.String()}),
			input.Duration(&s.ttl, input.Spec{Name: "ttl", Usage: "evaluate a TTL of this `duration`", Default: "calculated"}),
			duration(&s.outage, "outage", "`duration` of an outage of all nodes that a lock survives"),
			duration(&s.crashWait, "crash-wait", "longest `duration` to wait after a holder crashes"),
			input.Duration(&s.grace, input.Spec{Name: "grace", Usage: "`duration` that redlock run gives the job to stop", Default: "5s, or -ttl/4 if shorter"}),
			input.Var(&s.period, parsePeriod, input.Spec{Name: "period", Usage: "`length` of time between job starts, such as hour, day or 15m", Default: "day"}),
			input.Var(&s.down, parsePercent, input.Spec{Name: "down", Usage: "downtime of each node in `percent`", Default: s.down.String()}),
			input.Bool(&s.json, input.Spec{Name: "json", Usage: "print the plan as JSON"}),
		),
		Action: func(ctx context.Context, c *cli.Command) error { return s.run(ctx, c) },
	}
}

func (s *settings) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Present() {
		return exit.Errorf(exit.Usage, "plan takes no arguments, got %s: see redlock plan -h for its flags", display.Value(c.Args().First()))
	}
	for _, flag := range []struct {
		name  string
		value time.Duration
	}{{"outage", s.outage}, {"crash-wait", s.crashWait}, {"grace", s.grace}, {"period", s.period}} {
		if flag.value <= 0 {
			return exit.Errorf(exit.Usage, "-%s must be positive, got %v", flag.name, flag.value)
		}
	}
	if c.IsSet("ttl") {
		if err := s.checkTTL(); err != nil {
			return err
		}
		if !c.IsSet("grace") {
			s.grace = DefaultGrace(s.ttl)
		}
	}
	if c.IsSet("retry-for") {
		s.retryFor = s.masters.Timeout().RetryFor
	}
	if s.rtt == (span{}) {
		if err := s.measure(ctx); err != nil {
			return err
		}
	}
	p, err := s.plan()
	if err != nil {
		return err
	}
	if s.json {
		return json.NewEncoder(c.Root().Writer).Encode(p)
	}
	return p.print(c.Root().Writer)
}

// checkTTL rejects a -ttl that the library would reject, and truncates it as the library does.
func (s *settings) checkTTL() error {
	terms := User{}.Workload(s.ttl, 0).Terms()
	switch {
	case s.ttl > redlock.MaxTTL:
		return exit.Errorf(exit.Usage, "-ttl %s is too long: use at most %s", duration.Format(s.ttl), duration.Format(redlock.MaxTTL))
	case terms.Window() < lease.MinWindow:
		return exit.Errorf(exit.Usage, "-ttl %v is too short to keep a lock alive: use a value such as 30s, or omit -ttl", s.ttl)
	}
	s.ttl = terms.TTL
	return s.masters.CheckTTL(s.ttl)
}

// measure sets rtt to the write latency of the slowest node in the fastest quorum.
func (s *settings) measure(ctx context.Context) error {
	nodes, _, err := s.masters.NamedNodes()
	if err != nil {
		return fmt.Errorf("plan needs -rtt, or nodes to measure: %w", err)
	}
	var usual, slowest []time.Duration
	for _, took := range doctor.Writes(ctx, &s.masters, nodes) {
		if len(took) > 0 {
			usual, slowest = append(usual, took[len(took)/2]), append(slowest, took[len(took)-1])
		}
	}
	needed := quorum.Majority(len(nodes))
	if len(usual) < needed {
		return exit.Errorf(exit.NoQuorum, "only %d of %d nodes could be measured, and a quorum is %d: run redlock doctor to find the cause, or pass -rtt", len(usual), len(nodes), needed)
	}
	if s.masters.LossGuard > 0 { // the loss guard needs one more vote to grant without a delay
		needed = min(len(nodes)-cost.DownWithoutDelay(len(nodes)), len(usual))
	}
	slices.Sort(usual)
	slices.Sort(slowest)
	s.rtt = span{usual[needed-1], slowest[needed-1]}
	return nil
}
