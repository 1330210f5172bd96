package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/plan"
)

// settings holds the parsed flags.
type settings struct {
	out io.Writer // results
	err io.Writer // progress and errors

	backend   string
	nodes     int
	clients   int
	duration  time.Duration
	round     time.Duration
	seed      uint64
	faults    []string
	plan      string
	jobs      int // of the plan quiet
	schedules int
	matrix    bool
	list      bool
	replay    string
	scenario  string
	command   string // tested by the scenario
	folder    string
	binaries  []string
	apart     bool
	images    []string
	urls      []string
	prefix    string // of keys, with urls
	yes       bool
	metrics   string         // listen address; empty if disabled
	trace     *redlock.Trace // records the metrics

	chosen map[string]bool // flags that were given
}

var backends = []string{"embedded", "sim", "wire", "process", "docker", "urls"}

// isSimulated reports whether the backend runs in simulated time.
func isSimulated(backend string) bool { return backend == "sim" || backend == "wire" }

const backendHelp = `where the nodes run:
  embedded  in this process
  sim       simulated nodes and network, in simulated time
  wire      like sim, but with the real transport and Lua scripts
  process   local redis-server processes
  docker    containers
  urls      your own servers; see -urls
`

const exitStatusHelp = `
The last line of a run gives the verdict, the reason and the report's location. Exit status:
  0  PASS          no violation, or the expected violation if the plan breaks an assumption
  1  FAIL          a violation, or an expected violation that was not detected
  2  INCONCLUSIVE  the run could not start or was interrupted (also used for invalid flags)
  3  INCONCLUSIVE  the machine stalled, or the run had too little activity
`

// parse parses the command line. If done is true, the program should exit with status.
func parse(args []string, out, errs io.Writer) (s *settings, status int, done bool) {
	s = &settings{out: out, err: errs, chosen: map[string]bool{}}
	flags := flag.NewFlagSet("chaos", flag.ContinueOnError)
	flags.SetOutput(errs)
	flags.Usage = func() {
		fmt.Fprint(errs, "Usage: go run ./chaos [flags]\n\n", introduction, aboutPhase2,
			"-scenario, -plan, -schedules, -matrix and -replay run instead of these two phases.\n\n")
		flags.PrintDefaults()
		fmt.Fprint(errs, exitStatusHelp)
	}
	var faults, binaries, images, urls string
	flags.StringVar(&s.backend, "backend", "embedded", backendHelp)
	flags.IntVar(&s.nodes, "nodes", 5, "number of nodes: 3, 5 or 7; also 1 with -plan "+plan.RestartsName)
	flags.IntVar(&s.clients, "clients", 4, "number of clients in the default run; if given, it overrides a scenario's")
	flags.DurationVar(&s.duration, "duration", 25*time.Second, "how long the default run injects faults; recovery takes a few seconds more;\nif given, it overrides a scenario's duration")
	flags.DurationVar(&s.round, "round", time.Minute, "length of a soak round; a -duration of two rounds or more runs a soak test, which\nchecks each round separately, may run for days and has no phase 2")
	flags.Uint64Var(&s.seed, "seed", 1, "random seed")
	flags.StringVar(&faults, "faults", "", "comma-separated faults to limit the default run to; see -list")
	flags.StringVar(&s.scenario, "scenario", "", "run the scenario in this YAML `file`, or a shipped scenario; see -list")
	flags.StringVar(&s.command, "command", "", "with -scenario: test this shell `command` instead of the Go client; like flock,\nit must lock, run its remaining arguments and unlock; see docs/chaos.md")
	flags.StringVar(&s.plan, "plan", "", "run one plan; see -list")
	flags.IntVar(&s.jobs, "jobs", 500, "with -plan "+quietPlan+": number of jobs")
	flags.IntVar(&s.schedules, "schedules", 0, "with -backend sim or wire: run -plan (default: random) this many times,\nwith consecutive seeds starting at -seed")
	flags.BoolVar(&s.matrix, "matrix", false, "run plans that keep and break each assumption, on -backend sim by default")
	flags.BoolVar(&s.list, "list", false, "list the faults, the backends that support them, the scenarios and the plans")
	flags.StringVar(&s.replay, "replay", "", "rerun the plan in this `file`: a history.jsonl, or a plan as JSON")
	flags.StringVar(&s.folder, "out", "", "`folder` for the report (default: chaos-report); the default run writes three subfolders")
	flags.StringVar(&binaries, "servers", "", "with -backend process: comma-separated server binaries, assigned to nodes round-robin")
	flags.BoolVar(&s.apart, "client-processes", false, "run each client in its own process, killed and paused with signals; not with sim or wire")
	flags.StringVar(&images, "image", "redis:8", "with -backend docker: comma-separated images, one per node, round-robin")
	flags.StringVar(&urls, "urls", "", "with -backend urls: comma-separated URLs of your Redis primaries,\nredis://user:password@host:port/db (default: $"+urlsEnv+", or else $"+nodesEnv+")")
	flags.Func("ca", "with -backend urls: PEM `file` with CA certificates for rediss://\n(default: $REDLOCK_CA, or else the system's)",
		func(file string) error { return os.Setenv("REDLOCK_CA", file) }) // package cluster reads it
	flags.BoolVar(&s.yes, "yes", false, "with -backend urls: confirm the run; without it, only print what would be done")
	flags.StringVar(&s.metrics, "metrics", "", "serve the clients' Prometheus metrics on this `address`, such as 127.0.0.1:9151")
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return nil, exitPass, true
	}
	if err != nil {
		return nil, exitCannotRun, true
	}
	flags.Visit(func(f *flag.Flag) { s.chosen[f.Name] = true })
	s.faults, s.binaries, s.images = split(faults), split(binaries), split(images)
	s.own(split(urls))
	if err := s.validate(flags.Args()); err != nil {
		fmt.Fprintf(errs, "chaos: %v; see -h\n", err)
		return nil, exitCannotRun, true
	}
	if s.folder == "" {
		s.folder = "chaos-report"
	}
	return s, 0, false
}

func split(list string) []string {
	return slices.DeleteFunc(strings.Split(list, ","), func(s string) bool { return s == "" })
}

// validate returns an error for the first invalid flag.
func (s *settings) validate(rest []string) error {
	switch {
	case len(rest) > 0 && s.chosen["command"]:
		return fmt.Errorf("unknown argument %q; put the command in quotes", rest[0])
	case len(rest) > 0:
		return fmt.Errorf("unknown argument %q", rest[0])
	case !slices.Contains(backends, s.backend):
		return fmt.Errorf("-backend %q, want one of %s", s.backend, strings.Join(backends, ", "))
	case s.backend == "urls" != (len(s.urls) > 0) && !s.list:
		return fmt.Errorf("-backend %s with %d -urls: want both or none", s.backend, len(s.urls))
	case s.yes && s.backend != "urls":
		return fmt.Errorf("-yes with -backend %s, want urls", s.backend)
	case s.chosen["ca"] && s.backend != "urls":
		return fmt.Errorf("-ca with -backend %s, want urls", s.backend)
	case len(s.urls) > 0 && s.nodes != len(s.urls):
		return fmt.Errorf("-nodes %d with %d -urls", s.nodes, len(s.urls))
	case s.nodes != 3 && s.nodes != 5 && s.nodes != 7 && (s.nodes != 1 || s.plan != plan.RestartsName):
		return fmt.Errorf("-nodes %d, want 3, 5 or 7, or 1 with -plan %s", s.nodes, plan.RestartsName)
	case s.clients < 2 || s.clients > 20:
		return fmt.Errorf("-clients %d, want 2 to 20", s.clients)
	case s.duration < 5*time.Second:
		return fmt.Errorf("-duration %v, want 5 s or more", s.duration)
	case s.round < 10*time.Second:
		return fmt.Errorf("-round %v, want 10 s or more", s.round)
	case s.schedules < 0 || s.schedules > 0 && !isSimulated(s.backend):
		return fmt.Errorf("-schedules %d with -backend %s, want a number above 0 and sim or wire", s.schedules, s.backend)
	case s.apart && (isSimulated(s.backend) || s.matrix && !s.chosen["backend"]):
		return errors.New("-client-processes needs a real-time backend")
	case len(s.binaries) > 0 && s.backend != "process":
		return fmt.Errorf("-servers with -backend %s, want process", s.backend)
	case s.chosen["image"] && s.backend != "docker" && !s.list:
		return fmt.Errorf("-image with -backend %s, want docker", s.backend)
	case len(s.images) == 0:
		return errors.New("-image is empty")
	case s.chosen["scenario"] || s.chosen["command"]:
		return s.validateScenario()
	}
	for _, name := range s.faults {
		f, ok := plan.Find(name)
		if !ok {
			return fmt.Errorf("-faults %q is unknown, see -list", name)
		}
		if f.Drawn == plan.ByName {
			return fmt.Errorf("-faults %s: not part of the default run; plans that use it: %s", name, strings.Join(plansWith(name), ", "))
		}
	}
	if err := s.checkMetrics(); err != nil {
		return err
	}
	if s.plan == quietPlan {
		return s.validateQuiet()
	}
	if s.chosen["jobs"] {
		return fmt.Errorf("-jobs is for -plan %s", quietPlan)
	}
	if _, ok := plan.Named(s.plan); s.plan != "" && !ok {
		return fmt.Errorf("-plan %q is unknown, see -list", s.plan)
	}
	modes := 0
	for _, name := range []string{"plan", "matrix", "list", "replay"} {
		if s.chosen[name] {
			modes++
		}
	}
	if modes > 1 {
		return errors.New("-plan, -matrix, -list and -replay are mutually exclusive")
	}
	for _, name := range []string{"faults", "duration", "round", "clients"} {
		if s.chosen[name] && (modes > 0 || isSimulated(s.backend)) {
			return fmt.Errorf("-%s applies only to the default run on a real-time backend", name)
		}
	}
	return nil
}

// plansWith returns the names of the plans that use the fault.
func plansWith(fault string) (names []string) {
	const seeds = 20 // some plans choose their faults at random
	for _, m := range plan.Catalog {
		for seed := range uint64(seeds) {
			p := m.Make(seed, 5)
			if slices.Contains(p.Faults(), fault) {
				names = append(names, m.Name)
				break
			}
		}
	}
	return names
}
