package history

import "runtime"

// A Use is the resource usage of a process.
type Use struct {
	Goroutines int    `json:"goroutines"`
	Heap       uint64 `json:"heap_bytes"`
}

// CurrentUse returns the current usage of this process, including uncollected garbage.
func CurrentUse() Use {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return Use{Goroutines: runtime.NumGoroutine(), Heap: m.HeapAlloc}
}

// UseAtRest returns what this process uses after a garbage collection.
func UseAtRest() Use {
	runtime.GC()
	return CurrentUse()
}

// Most returns the field-wise maximum of u and o.
func (u Use) Most(o Use) Use {
	return Use{Goroutines: max(u.Goroutines, o.Goroutines), Heap: max(u.Heap, o.Heap)}
}
