// Package parallel runs a function concurrently over a slice.
package parallel

import "golang.org/x/sync/errgroup"

// Each calls do for every item, each in its own goroutine, and waits for all calls to return.
func Each[T any](items []T, do func(index int, item T)) { Limited(items, len(items), do) }

// Limited is like Each, with at most limit calls at a time.
func Limited[T any](items []T, limit int, do func(index int, item T)) {
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i, item := range items {
		calls.Go(func() error { do(i, item); return nil })
	}
	_ = calls.Wait() // no call fails
}
