package main

import (
	"context"
	"fmt"
	"sync"
)

// A baseline confirms that the mutant caused a finding: the unmodified library must pass the same
// trial with the same seeds.
type baseline struct {
	clean *program

	mu   sync.Mutex
	runs map[run]func() error // guarded by mu
}

// A run is a trial with the seeds from first+1 to last.
type run struct {
	trial       Trial
	first, last int
}

// check returns an error if the unmodified library fails too.
func (c *baseline) check(ctx context.Context, r *result) error {
	if err := c.once(ctx, run{r.trial, 0, r.trial.seeds(firstPassSeeds)}); err != nil {
		return err
	}
	if seed := int(r.found.seed); seed > firstPassSeeds {
		return c.once(ctx, run{r.trial, seed - 1, seed})
	}
	return nil
}

// once performs a run and caches its result.
func (c *baseline) once(ctx context.Context, what run) error {
	c.mu.Lock()
	f := c.runs[what]
	if f == nil {
		f = sync.OnceValue(func() error { return c.run(ctx, what) })
		c.runs[what] = f
	}
	c.mu.Unlock()
	return f()
}

func (c *baseline) run(ctx context.Context, what run) error {
	r := result{trial: what.trial, seeds: what.first}
	err := c.clean.attempt(ctx, &r, what.last, func(string) bool { return true })
	if err != nil || r.found == nil {
		return err
	}
	return fmt.Errorf("the unmodified library fails %s with seed %d: %s: %s", what.trial, r.found.seed, r.found.check, r.found.why)
}
