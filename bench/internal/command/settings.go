package command

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/tools/program"
)

// errHelp is returned after the help text or the version was printed.
var errHelp = errors.New("help")

// settings holds the parsed flags.
type settings struct {
	command   string // the command line, for the report
	quick     bool
	rounds    int
	out       string
	render    string      // the folder of data to render instead of measuring
	saved     *report.Run // the earlier run in the output folder, if -update is set
	nodes     fleet.Kind
	before    string // path of an earlier build of the command to compare with
	scenarios []scenario.Scenario
	workload  *workload.Config
}

func (b *Bench) parse(args []string, help io.Writer) (settings, error) {
	s := settings{command: commandLine(b.Use, args), workload: new(workload.Config)}
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVar(&s.quick, "quick", false, "check the predicted counts in a short run, whose timings are not reliable")
	flags.IntVar(&s.rounds, "rounds", 0, fmt.Sprintf("repeat each timed measurement `n` times (default %d, or 1 with -quick)", b.Rounds))
	flags.StringVar(&s.out, "out", b.Out, "write the report (benchmarks.md), charts and data to this `folder`")
	flags.StringVar(&s.render, "render", "", "rebuild the report and charts from the data in this `folder`, without measuring")
	nodes := flags.String("nodes", string(fleet.DefaultKind()), "`kind` of nodes: \"process\" runs redis-server; \"embedded\" needs no server but gives\nonly counts, and is used if redis-server is not installed")
	flags.StringVar(&s.before, "before", "", "in the contention scenario, also measure this earlier build of the `program`")
	only := flags.String("only", "", "run only these scenarios, a comma-separated `list`")
	update := flags.Bool("update", false, "replace only the measured tables in the report in -out, and keep its other tables")
	version := flags.Bool("version", false, "print the version and exit")
	workloadFlags := s.workload.Flags()
	if hasWorkload(b.Scenarios) {
		workloadFlags.VisitAll(func(f *flag.Flag) { flags.Var(f.Value, f.Name, "workload: "+f.Usage) })
	}
	err := flags.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		b.help(flags, help)
		return s, errHelp
	case err != nil:
		return s, err
	case *version:
		fmt.Fprintln(help, "bench version", program.Version())
		return s, errHelp
	case flags.NArg() > 0:
		return s, fmt.Errorf("unexpected arguments %q; this command takes only flags", flags.Args())
	case s.rounds < 0 || s.rounds > 100:
		return s, fmt.Errorf("-rounds %d, want 1 to 100", s.rounds)
	case s.out == "":
		return s, errors.New("-out is empty, want a folder")
	}
	if s.rounds == 0 {
		s.rounds = b.Rounds
		if s.quick {
			s.rounds = 1
		}
	}
	s.nodes = fleet.Kind(*nodes)
	if s.nodes != fleet.Process && s.nodes != fleet.Embedded {
		hint := ""
		if hasWorkload(b.Scenarios) {
			hint = "; with -only workload, use -masters for node counts and -urls for your own servers"
		}
		return s, fmt.Errorf("-nodes %q, want %s or %s%s", *nodes, fleet.Process, fleet.Embedded, hint)
	}
	if s.scenarios, err = b.choose(*only); err != nil {
		return s, err
	}
	err = s.completeWorkload(flags, workloadFlags)
	if err == nil && *update {
		err = s.loadSaved(b.Name)
	}
	return s, err
}

// loadSaved reads the run that -update modifies. -quick and -nodes must match that run, because the
// report states their caveats once for all of its tables.
func (s *settings) loadSaved(name string) (err error) {
	if s.saved, err = report.Read(s.out, name); err != nil {
		return fmt.Errorf("-update: %w", err)
	}
	if s.saved.Quick != s.quick || s.saved.Nodes != string(s.nodes) {
		return fmt.Errorf("-update needs the settings of the saved run: -quick=%t and %s nodes", s.saved.Quick, s.saved.Nodes)
	}
	return nil
}

// choose returns the listed scenarios in report order, or all of them for an empty list.
func (b *Bench) choose(list string) ([]scenario.Scenario, error) {
	if list == "" {
		return b.Scenarios, nil
	}
	wanted := strings.Split(list, ",")
	var chosen []scenario.Scenario
	for _, s := range b.Scenarios {
		if slices.Contains(wanted, s.Name) {
			chosen = append(chosen, s)
		}
	}
	for _, name := range wanted {
		if !slices.ContainsFunc(chosen, func(s scenario.Scenario) bool { return s.Name == name }) {
			return nil, fmt.Errorf("-only: unknown scenario %q; choose from: %s", name, strings.Join(names(b.Scenarios), ", "))
		}
	}
	return chosen, nil
}

func names(scenarios []scenario.Scenario) []string {
	var names []string
	for _, s := range scenarios {
		names = append(names, s.Name)
	}
	return names
}

func (b *Bench) help(flags *flag.FlagSet, w io.Writer) {
	fmt.Fprintf(w, `usage: %[1]s [flags]

Starts local Redis nodes, benchmarks locks on them and writes a report. It also checks the
number of commands that the nodes receive against a prediction.

Example:
  %[1]s -quick -only throughput

Flags:
`, b.Use)
	flags.SetOutput(w)
	flags.PrintDefaults()
	fmt.Fprintf(w, `
Tables go to standard output, and progress and errors to standard error. Results are saved
after each scenario. The last line is the verdict:

  PASS   exit status 0  every predicted count matched
  FAIL   exit status 1  a predicted count was wrong
  ERROR  exit status 2  a scenario could not be measured

Performance targets depend on the machine, so a missed target does not affect the verdict.
"go run" prints a nonzero exit status and then exits with 1.

Scenarios:
`)
	for _, s := range b.Scenarios {
		fmt.Fprintf(w, "  %-13s %s\n", s.Name, s.Title)
	}
}
