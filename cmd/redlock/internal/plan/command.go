package plan

import (
	"cmp"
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
)

// step is what TTLs are rounded up to.
const step = 5 * time.Second

// settings are the flags.
type settings struct {
	masters   masters.Settings
	rtt, job  span
	crashWait time.Duration
	outage    time.Duration
	grace     time.Duration
	period    time.Duration
	down      percent
	json      bool
}

// Command returns redlock plan.
func Command() *cli.Command {
	s := &settings{
		job: span{time.Minute, time.Minute}, crashWait: time.Minute, outage: 10 * time.Second,
		grace: 5 * time.Second, period: 24 * time.Hour, down: 0.001,
	}
	duration := func(to *time.Duration, name, usage string) cli.Flag {
		return input.Duration(to, input.Spec{Name: name, Usage: usage})
	}
	return &cli.Command{
		Name:      "plan",
		Usage:     "calculate the TTL and node timeout for a job",
		UsageText: "redlock plan [options]",
		Description: `Prints the recommended TTL, node timeout and restart guard, the number of
Redis commands that a job needs, and the expected downtime with 1, 3 and 5
nodes. If other clients use a longer TTL, pass it as -restart-guard.

   redlock plan -rtt 2ms/15ms -job 1m/15m -outage 10s -crash-wait 1m

Without -rtt, plan measures the write latency of the nodes in -nodes. It
writes a probe key (the prefix plus "redlock-doctor:...") to each node and
then deletes it.

TTLs are rounded up to a multiple of 5s. The outage is assumed to start just
before an extension is due, and nodes are assumed to fail independently. The
default restart guard is the longer of the two planned TTLs.

EXIT STATUS:
   0    a plan was printed
   64   invalid flags, or no TTL meets the requirements
   69   fewer than a quorum of nodes could be measured`,
		Flags: append(s.masters.Flags(),
			s.masters.GuardFlag(),
			input.Var(&s.rtt, parseSpan, input.Spec{Name: "rtt", Usage: "write latency as `P50/P99.9`", Default: "measured"}),
			input.Var(&s.job, parseSpan, input.Spec{Name: "job", Usage: "job duration as `P50/P99`", Default: s.job.String()}),
			duration(&s.outage, "outage", "`duration` of an outage of all nodes that a lock survives"),
			duration(&s.crashWait, "crash-wait", "longest `duration` to wait after a holder crashes"),
			duration(&s.grace, "grace", "`duration` that redlock run gives the job to stop"),
			duration(&s.period, "period", "`duration` between job starts"),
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

// measure sets rtt to what the slowest master of the quickest quorum takes.
func (s *settings) measure(ctx context.Context) error {
	nodes, err := s.masters.Nodes()
	if err != nil {
		return fmt.Errorf("plan needs -rtt, or nodes to measure: %w", err)
	}
	var usual, slowest []time.Duration
	for _, took := range doctor.Writes(ctx, &s.masters, nodes) {
		if len(took) > 0 {
			usual, slowest = append(usual, took[len(took)/2]), append(slowest, took[len(took)-1])
		}
	}
	quorum := len(nodes)/2 + 1
	if len(usual) < quorum {
		return exit.Errorf(exit.NoQuorum, "only %d of %d nodes could be measured, and a quorum is %d: run redlock doctor to find the cause, or pass -rtt", len(usual), len(nodes), quorum)
	}
	slices.Sort(usual)
	slices.Sort(slowest)
	s.rtt = span{usual[quorum-1], slowest[quorum-1]}
	return nil
}

// A plan is what -json prints.
type plan struct {
	Version     int     `json:"v"`
	NodeTimeout millis  `json:"node_timeout_ms"`
	Library     lease   `json:"library"`
	Run         lease   `json:"run"`
	Fixed       millis  `json:"ttl_without_extension_ms"` // 0: extend
	Guard       millis  `json:"restart_guard_ms"`
	GuardWait   millis  `json:"restart_wait_ms"` // the longest time for which a restarted node does not vote
	Fleets      []fleet `json:"fleets"`

	settings *settings
}

// A lease is a TTL and what comes of it.
type lease struct {
	TTL        millis `json:"ttl_ms"`
	Survives   millis `json:"survives_outage_ms"`
	Validity   millis `json:"validity_ms"`   // after an acquisition that takes as long as usual
	Extensions int    `json:"extensions"`    // of the usual job
	Longest    int    `json:"extensions_99"` // of one that takes longer than 99 of 100
}

// A fleet is what a number of nodes costs and gives.
type fleet struct {
	Nodes    int     `json:"nodes"`
	Down     float64 `json:"down_minutes_a_year"`
	Commands int     `json:"commands"` // for the usual job
	Daily    int     `json:"commands_a_day"`
}

func (s *settings) plan() (*plan, error) {
	p := &plan{Version: 1, NodeTimeout: millis(NodeTimeout(s.rtt.most)), settings: s}
	p.Fixed = millis(Fixed(s.job.usual, s.job.most))
	for _, x := range []struct {
		to    *lease
		grace time.Duration
	}{{&p.Library, 0}, {&p.Run, s.grace}} {
		var err error
		if *x.to, err = s.lease(User{NodeTimeout: time.Duration(p.NodeTimeout), Grace: x.grace}); err != nil {
			return nil, err
		}
	}
	longest := time.Duration(max(p.Library.TTL, p.Run.TTL))
	guard := cmp.Or(s.masters.RestartGuard, longest)
	if guard < longest {
		return nil, exit.Errorf(exit.Usage, "-outage %s needs -ttl %s, which is longer than -restart-guard %s: raise -restart-guard on every client",
			short(s.outage), short(longest), short(guard))
	}
	p.Guard, p.GuardWait = millis(guard), millis(RestartWait(guard))
	for _, n := range []int{1, 3, 5} {
		commands := Commands(n, p.Library.Extensions)
		p.Fleets = append(p.Fleets, fleet{
			Nodes: n, Commands: commands, Daily: int(float64(commands) * float64(24*time.Hour) / float64(s.period)),
			Down: (1 - Availability(n, float64(s.down))) * 365 * 24 * 60,
		})
	}
	return p, nil
}

func (s *settings) lease(u User) (lease, error) {
	ttl := u.LeastTTL(s.outage, s.crashWait, step)
	if ttl == 0 {
		return lease{}, s.infeasible(u.NodeTimeout)
	}
	validity, err := redlock.Validity(ttl, s.rtt.usual, redlock.DefaultDrift())
	return lease{
		TTL: millis(ttl), Survives: millis(u.Survives(ttl)), Validity: millis(validity),
		Extensions: u.Extensions(ttl, s.job.usual), Longest: u.Extensions(ttl, s.job.most),
	}, err
}

// infeasible returns the error for requirements that no TTL meets. It suggests a shorter outage
// only if that would give a plan for both the library and redlock run.
func (s *settings) infeasible(nodeTimeout time.Duration) error {
	library, run := User{NodeTimeout: nodeTimeout}, User{NodeTimeout: nodeTimeout, Grace: s.grace}
	longest := s.crashWait.Truncate(step)
	outage := min(library.Survives(longest), run.Survives(longest)).Truncate(100 * time.Millisecond)
	if outage <= 0 || library.LeastTTL(outage, longest, step) == 0 || run.LeastTTL(outage, longest, step) == 0 {
		return exit.Errorf(exit.Usage, "-crash-wait %s is too short for any TTL (a multiple of %v) with -grace %s and a node timeout of %v: raise -crash-wait",
			short(s.crashWait), step, short(s.grace), nodeTimeout)
	}
	return exit.Errorf(exit.Usage, "no TTL up to -crash-wait %s survives -outage %s: raise -crash-wait, or lower -outage to %s",
		short(s.crashWait), short(s.outage), short(outage))
}
