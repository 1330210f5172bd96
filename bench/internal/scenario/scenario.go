// Package scenario contains the benchmark's scenarios. In this package, a pair is one acquisition
// and its release, and a peer is a client of another lock library.
package scenario

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
	"github.com/quorumlock/redlock/bench/internal/workload"
	"github.com/quorumlock/redlock/internal/wait"
)

// recoveryTimeout is how long a client may take to recover from a fault.
const recoveryTimeout = 10 * time.Second

// A Scenario is one benchmark.
type Scenario struct {
	Name  string // for -only
	Title string
	About string // describes the method, for the report
	Run   func(ctx context.Context, e *Env) error
}

// Env holds the settings of a run and collects the samples of the current scenario.
type Env struct {
	Kind   fleet.Kind
	Quick  bool // a short run that only checks predictions
	Rounds int  // repetitions of each timed measurement

	// Before lists earlier builds of our client, for scenarios that run clients in child processes.
	Before []contender.Contender

	// Workload configures the workload scenario.
	Workload *workload.Config

	progress io.Writer
	began    time.Time
	nextSay  time.Time // Say prints nothing before this time
	name     string
	sections []report.Section
	table    *table // the current section, which is the last element of sections
}

// NewEnv returns an Env that writes progress lines to progress.
func NewEnv(kind fleet.Kind, quick bool, rounds int, progress io.Writer) *Env {
	return &Env{Kind: kind, Quick: quick, Rounds: rounds, progress: progress, began: time.Now()}
}

// Run runs a scenario and returns what it measured.
func (e *Env) Run(ctx context.Context, s Scenario) ([]report.Section, error) {
	e.name, e.sections, e.nextSay = s.Name, nil, time.Time{}
	e.section(s.Name, s.Title, s.About)
	// A cancelled scenario may return no error, but its measurements were cut short.
	if err := cmp.Or(s.Run(ctx, e), ctx.Err()); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	return e.sections, nil
}

// section starts a section, which receives all later samples.
func (e *Env) section(name, title, about string) {
	e.sections = append(e.sections, report.Section{Name: name, Title: title, About: about})
	e.table = (*table)(&e.sections[len(e.sections)-1])
}

// progressInterval is the minimum time between two progress lines of a scenario.
const progressInterval = 15 * time.Second

// Say reports progress, unless the scenario did so less than progressInterval ago.
func (e *Env) Say(format string, args ...any) {
	if now := time.Now(); !now.Before(e.nextSay) {
		e.nextSay = now.Add(progressInterval)
		e.warn(format, args...)
	}
}

// warn prints a progress line unconditionally.
func (e *Env) warn(format string, args ...any) {
	fmt.Fprintf(e.progress, "%6.1fs  %-12s %s\n", time.Since(e.began).Seconds(), e.name, fmt.Sprintf(format, args...))
}

// Add adds samples to the section.
func (e *Env) Add(samples ...report.Sample) {
	e.table.Samples = append(e.table.Samples, samples...)
}

func (e *Env) note(format string, args ...any) {
	e.table.Notes = append(e.table.Notes, fmt.Sprintf(format, args...))
}

// onProcesses returns a Run function that calls run with five redis-server processes.
func onProcesses(run func(context.Context, *Env, *fleet.Fleet) error) func(context.Context, *Env) error {
	return func(ctx context.Context, e *Env) error {
		if e.Kind == fleet.Embedded {
			e.Say("skipped: embedded nodes share the client's scheduler")
			return nil
		}
		f, err := fleet.Start(ctx, e.Kind, 5)
		if err != nil {
			return err
		}
		defer f.Close()
		return run(ctx, e, f)
	}
}

func fullOrQuick[T any](e *Env, full, quick T) T {
	if e.Quick {
		return quick
	}
	return full
}

// pollUntil calls the function until it returns true or an error, or until the time limit has
// passed. It reports whether the function returned true.
func pollUntil(ctx context.Context, limit time.Duration, done func() (bool, error)) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		if wait.For(ctx, 2*time.Millisecond) != nil {
			return false, nil
		}
	}
}
