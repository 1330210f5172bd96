package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

// An outcome is the result for a mutant.
type outcome struct {
	mutant *Mutant
	result
	reached bool
	took    time.Duration // time to run the mutant, and to build it if it is not in the shared program
}

func (o *outcome) killed() bool { return o.found != nil && o.reached }

// run tests the selected mutants and returns the exit status.
func (s *settings) run(ctx context.Context) (status int, err error) {
	if s.list {
		return exitAllKilled, s.printList()
	}
	start := time.Now()
	module, err := moduleFolder(ctx)
	if err != nil {
		return 0, err
	}
	lib := newLibrary(module)
	if err := verify(ctx, lib, s.mutants); err != nil {
		return 0, err
	}
	if s.check {
		fmt.Fprintf(s.out, "PASS: %d of %s applied and compiled; none was run\n", len(s.mutants), humanize.Plural(len(s.mutants), "mutant"))
		return exitAllKilled, nil
	}
	folder, err := os.MkdirTemp("", "redlock-mutants-*")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(folder)
	scheduler, err := schedulerFiles(ctx, module, s.mutants)
	if err != nil {
		fmt.Fprintln(s.err, "mutants: warning: results may differ between runs:", err)
	}
	programs, err := programs(ctx, lib, folder, s.mutants, scheduler)
	if err != nil {
		return 0, err
	}
	if scheduler != nil {
		if err := programs[0].checkReproducible(ctx); err != nil {
			return 0, err
		}
	}
	outcomes, err := s.tryAll(ctx, programs)
	if err != nil {
		return 0, err
	}
	return s.conclude(outcomes, time.Since(start)), nil
}

// programs returns the unmodified program, followed by one program for each mutant.
func programs(ctx context.Context, lib *library, folder string, mutants []Mutant, scheduler map[string]string) ([]*program, error) {
	files, shared, err := share(lib, mutants)
	if err != nil {
		return nil, err
	}
	common, err := newBuild(ctx, lib.dir, filepath.Join(folder, "shared"), "the shared mutant program", files, scheduler)
	if err != nil {
		return nil, err
	}
	all := []*program{{build: common, module: lib.dir}}
	for i := range mutants {
		p := &program{build: common, module: lib.dir, number: i + 1, mark: filepath.Join(folder, "reached-"+strconv.Itoa(i+1))}
		if !shared[i] {
			if p.build, err = mutants[i].alone(ctx, lib, filepath.Join(folder, strconv.Itoa(i+1)), scheduler); err != nil {
				return nil, err
			}
		}
		all = append(all, p)
	}
	return all, nil
}

// alone returns a build that has only this mutant.
func (m *Mutant) alone(ctx context.Context, lib *library, folder string, scheduler map[string]string) (*build, error) {
	files, err := m.apply(lib)
	if err != nil {
		return nil, err
	}
	return newBuild(ctx, lib.dir, folder, fmt.Sprintf("mutant %q", m.Name), files, scheduler)
}

// tryAll tests all mutants and prints their results in order. programs[0] is the unmodified
// program.
func (s *settings) tryAll(ctx context.Context, programs []*program) ([]outcome, error) {
	s.printHead()
	outcomes := make([]outcome, len(s.mutants))
	var mu sync.Mutex
	printed := 0
	finish := func(i int, o outcome) {
		mu.Lock()
		defer mu.Unlock()
		for outcomes[i] = o; printed < len(outcomes) && outcomes[printed].mutant != nil; printed++ {
			s.print(&outcomes[printed])
		}
	}
	unchanged := &baseline{clean: programs[0], runs: map[run]func() error{}}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(s.parallel)
	for i := range s.mutants {
		g.Go(func() error {
			o, err := s.try(ctx, &s.mutants[i], programs[i+1], unchanged)
			if err == nil {
				finish(i, o)
			}
			return err
		})
	}
	return outcomes, g.Wait()
}

// try tests one mutant, first with a few seeds of each plan and then with the remaining seeds.
func (s *settings) try(ctx context.Context, m *Mutant, p *program, unchanged *baseline) (outcome, error) {
	start := time.Now()
	o := outcome{mutant: m}
	results := make([]result, len(m.Trials))
	for _, until := range []int{min(max(firstPassSeeds, s.minSeeds), s.seeds), s.seeds} {
		for i, t := range m.Trials {
			if o.found != nil {
				continue
			}
			r := &results[i]
			r.trial, r.least = t, s.minSeeds
			if err := p.attempt(ctx, r, t.seeds(until), m.may); err != nil {
				return o, fmt.Errorf("mutant %s: %w", m.Name, err)
			}
			if r.other == nil {
				r.other = o.other
			}
			o.result = *r
		}
	}
	o.reached, o.took = p.wasReached(), time.Since(start)
	if o.found != nil {
		if err := unchanged.check(ctx, &o.result); err != nil {
			return o, fmt.Errorf("mutant %s: %w", m.Name, err)
		}
	}
	return o, nil
}
