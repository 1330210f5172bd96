package load

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// WatchMemory collects garbage and then samples the size of the heap and the stacks every
// 10 ms. The stop function, which must be called once, returns the peak growth in bytes,
// including garbage that had not been collected yet.
func WatchMemory() (stop func() uint64) {
	runtime.GC()
	runtime.GC() // collect twice, because a sync.Pool's contents survive one cycle
	baseline := memoryInUse()
	stopped, growth := make(chan struct{}), make(chan uint64)
	go func() {
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		peak := baseline
		for {
			select {
			case <-ticker.C:
				peak = max(peak, memoryInUse())
			case <-stopped:
				growth <- max(peak, memoryInUse()) - baseline
				return
			}
		}
	}()
	return func() uint64 {
		close(stopped)
		return <-growth
	}
}

// memoryInUse returns the size of the heap and the stacks. It avoids runtime.ReadMemStats, which
// stops the world.
func memoryInUse() uint64 {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
	}
	metrics.Read(samples)
	return samples[0].Value.Uint64() + samples[1].Value.Uint64()
}
