// Package scenario holds what the benchmark does, one question a file.
package scenario

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// patient is how long a client may take to recover from a fault.
const patient = 10 * time.Second

// A Scenario answers one question.
type Scenario struct {
	Name  string // for -only
	Title string
	About string // what is done and how to read it
	Run   func(ctx context.Context, e *Env) error
}

// Env is what a scenario runs in.
type Env struct {
	Kind   fleet.Kind
	Quick  bool // a few seconds, to see that all works
	Rounds int  // how often what takes time is measured

	// Before are this module's clients of earlier builds, for scenarios that run
	// clients in processes of their own.
	Before []contender.Contender

	progress io.Writer
	began    time.Time
	name     string
	sections []report.Section
}

// NewEnv returns an Env that tells progress what is going on.
func NewEnv(kind fleet.Kind, quick bool, rounds int, progress io.Writer) *Env {
	return &Env{Kind: kind, Quick: quick, Rounds: rounds, progress: progress, began: time.Now()}
}

// Run runs a scenario and returns what it measured.
func (e *Env) Run(ctx context.Context, s Scenario) ([]report.Section, error) {
	e.name, e.sections = s.Name, nil
	e.section(s.Name, s.Title, s.About)
	if err := s.Run(ctx, e); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	return e.sections, nil
}

// section begins a section. What is added from now on is in it.
func (e *Env) section(name, title, about string) {
	e.sections = append(e.sections, report.Section{Name: name, Title: title, About: about})
}

// Say tells what is being measured.
func (e *Env) Say(format string, args ...any) {
	fmt.Fprintf(e.progress, "%6.1fs  %-12s %s\n", time.Since(e.began).Seconds(), e.name, fmt.Sprintf(format, args...))
}

// Add adds samples to the section.
func (e *Env) Add(samples ...report.Sample) {
	now := &e.sections[len(e.sections)-1]
	now.Samples = append(now.Samples, samples...)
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

// or returns quick if the run is quick, else full.
func or[T any](e *Env, full, quick T) T {
	if e.Quick {
		return quick
	}
	return full
}

// pause waits for so long, and returns the context's error if that ends before.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// until polls done until it reports true or an error, at most for limit; it
// reports whether it did in time. It is for what servers tell only if asked.
func until(ctx context.Context, limit time.Duration, done func() (bool, error)) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if ok, err := done(); ok || err != nil {
			return ok, err
		}
		select {
		case <-ctx.Done():
			return false, nil
		case <-time.After(2 * time.Millisecond):
		}
	}
}
