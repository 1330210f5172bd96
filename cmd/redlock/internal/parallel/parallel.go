// Package parallel runs a function concurrently over a slice.
package parallel

import "sync"

// Each calls do for every item, each in its own goroutine, and waits for all calls to return.
func Each[T any](items []T, do func(index int, item T)) {
	var calls sync.WaitGroup
	calls.Add(len(items))
	for i, item := range items {
		go func() {
			defer calls.Done()
			do(i, item)
		}()
	}
	calls.Wait()
}
