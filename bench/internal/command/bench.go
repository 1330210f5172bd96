// Package command implements the parts that the benchmark commands share: flags, progress output,
// result files and the verdict.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/scenario"
	"github.com/quorumlock/redlock/bench/internal/terminal"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// Exit statuses.
const (
	AsPredicted = 0
	Different   = 1
	NotMeasured = 2
)

// A Bench is a benchmark command.
type Bench struct {
	Name      string   // base name of the result files
	Use       string   // command line that runs it
	Out       string   // default output folder
	Rounds    int      // default number of rounds
	Modules   []string // modules whose versions the report lists
	Scenarios []scenario.Scenario

	// Peers are the other libraries' clients. The report describes their configurations.
	Peers []contender.Contender
}

// Main runs the command and returns its exit status. It writes the results to the first writer, and
// progress lines and errors to the second. Both outputs are wrapped at [terminal.Width] columns.
func (b *Bench) Main(ctx context.Context, args []string, out, progress io.Writer) int {
	out, progress = terminal.Writer(out), terminal.Writer(progress)
	settings, err := b.parse(args, out)
	switch {
	case errors.Is(err, errHelp):
		return AsPredicted
	case err != nil:
		fmt.Fprintf(progress, "bench: %v\nRun `%s -h` for help.\n", nodelist.Redact(err.Error()), b.Use)
		return NotMeasured
	}
	if settings.render != "" {
		return render(settings.render, out, progress)
	}
	if c := settings.workload; c.Servers != nil {
		c.Announce(out, c.Sample(settings.quick))
		if !c.Consent {
			fmt.Fprintln(progress, "ERROR: nothing was sent. Add -yes to run this workload on these servers.")
			return NotMeasured
		}
	}
	// go-redis logs every failed dial, and the scenarios make dials fail on purpose.
	logging.Disable()
	return b.measure(ctx, settings, out, progress).print(out, progress)
}

func render(folder string, out, progress io.Writer) int {
	if err := report.Render(folder); err != nil {
		fmt.Fprintf(progress, "bench: could not render: %v\n", err)
		return NotMeasured
	}
	fmt.Fprintf(out, "Report: %s\n", report.Path(folder))
	return AsPredicted
}

// measure runs the scenarios and saves the results after each, so that a later failure or
// interrupt loses nothing. It continues after a scenario fails.
func (b *Bench) measure(ctx context.Context, s settings, out, progress io.Writer) outcome {
	env := scenario.NewEnv(s.nodes, s.quick, s.rounds, progress)
	env.Workload = s.workload
	if s.before != "" {
		env.Before = []contender.Contender{contender.Before(s.before)}
	}
	run := &report.Run{
		Command: s.command, Date: time.Now().UTC().Truncate(time.Second),
		Machine: report.ThisMachine(), Versions: report.Versions(b.Modules...),
		Nodes: string(s.nodes), Quick: s.quick, Unfinished: names(s.scenarios),
	}
	if s.nodes == report.UserServers { // the local redis-server is not used
		run.Versions = slices.DeleteFunc(run.Versions, func(p report.Param) bool { return p.Name == "redis-server" })
	}
	for _, c := range b.Peers {
		run.Clients = append(run.Clients, report.P(c.Name, c.About))
	}
	if err := report.CheckFolder(s.out); err != nil {
		return outcome{run: run, errs: []error{err}}
	}

	o := outcome{run: run, replaced: b.replacedCommand(s)}
	began := time.Now()
	for _, which := range s.scenarios {
		sections, err := env.Run(ctx, which)
		if ctx.Err() != nil {
			o.errs = append(o.errs, fmt.Errorf("%s: interrupted", which.Name))
			break
		}
		if err != nil {
			fmt.Fprintf(progress, "bench: scenario %s failed; details follow at the end\n", which.Name)
			o.errs = append(o.errs, err)
			continue
		}
		run.Unfinished = slices.DeleteFunc(run.Unfinished, func(name string) bool { return name == which.Name })
		run.Took = time.Since(began).Round(time.Second).String()
		if err := b.record(run, sections, s, out); err != nil {
			o.errs = append(o.errs, err)
			break
		}
		o.report = report.Path(s.out)
	}
	return o
}

// replacedCommand returns the command whose results this run overwrites. It returns an empty string
// if there are no readable results, or if the run only repeats or updates them.
func (b *Bench) replacedCommand(s settings) string {
	earlier, err := report.Read(s.out, b.Name)
	if err != nil || s.saved != nil || earlier.Command == s.command {
		return ""
	}
	return earlier.Command
}

// record adds a scenario's sections to the run, prints them and saves the run.
func (b *Bench) record(run *report.Run, sections []report.Section, s settings, out io.Writer) error {
	for _, section := range sections {
		if len(section.Samples) == 0 {
			continue
		}
		run.Sections = append(run.Sections, section)
		if err := section.Text(out); err != nil {
			return err
		}
	}
	if s.saved != nil {
		s.saved.Update(run)
		run = s.saved
	}
	if err := report.Write(s.out, b.Name, run); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	return nil
}
