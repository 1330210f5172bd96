package load

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// Spin starts n goroutines that never yield voluntarily. It sets GOMAXPROCS to 2 so that
// the scheduling delay does not depend on the number of CPUs. The stop function waits for
// the goroutines to exit and restores GOMAXPROCS.
func Spin(n int) (stop func()) {
	previous := runtime.GOMAXPROCS(2)
	var stopped atomic.Bool
	var spinners sync.WaitGroup
	for range n {
		spinners.Go(func() {
			for !stopped.Load() {
			}
		})
	}
	return func() {
		stopped.Store(true)
		spinners.Wait()
		runtime.GOMAXPROCS(previous)
	}
}
