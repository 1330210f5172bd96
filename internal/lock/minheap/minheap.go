// Package minheap is a typed priority queue, ordered by time.
package minheap

import (
	"container/heap"
	"time"
)

// An Entry is a value and the time at which it is due. It can be in one heap at a time.
type Entry[T any] struct {
	Value T
	Due   time.Duration // call Heap.Fix after changing it

	position int // index plus one, or 0 if the entry is not in a heap
}

// Queued reports whether e is in a heap.
func (e *Entry[T]) Queued() bool { return e.position > 0 }

// A Heap holds entries, earliest first. The zero Heap is empty.
type Heap[T any] struct{ entries entries[T] }

// Len returns the number of entries.
func (h *Heap[T]) Len() int { return len(h.entries) }

// Push adds e.
func (h *Heap[T]) Push(e *Entry[T]) { heap.Push(&h.entries, e) }

// Peek returns the earliest entry. The heap must not be empty.
func (h *Heap[T]) Peek() *Entry[T] { return h.entries[0] }

// Pop removes and returns the earliest entry. The heap must not be empty.
func (h *Heap[T]) Pop() *Entry[T] { return heap.Pop(&h.entries).(*Entry[T]) }

// Remove removes e, if it is queued.
func (h *Heap[T]) Remove(e *Entry[T]) {
	if e.Queued() {
		heap.Remove(&h.entries, e.position-1)
	}
}

// Fix restores the order after e.Due has changed, if e is queued.
func (h *Heap[T]) Fix(e *Entry[T]) {
	if e.Queued() {
		heap.Fix(&h.entries, e.position-1)
	}
}

// Update calls change for every entry, and then restores the order.
func (h *Heap[T]) Update(change func(*Entry[T])) {
	for _, e := range h.entries {
		change(e)
	}
	heap.Init(&h.entries)
}

// entries implements heap.Interface.
type entries[T any] []*Entry[T]

func (s entries[T]) Len() int           { return len(s) }
func (s entries[T]) Less(i, j int) bool { return s[i].Due < s[j].Due }

func (s entries[T]) Swap(i, j int) {
	s[i], s[j] = s[j], s[i]
	s[i].position, s[j].position = i+1, j+1
}

func (s *entries[T]) Push(x any) {
	e := x.(*Entry[T])
	*s = append(*s, e)
	e.position = len(*s)
}

func (s *entries[T]) Pop() any {
	last := len(*s) - 1
	e := (*s)[last]
	e.position, (*s)[last] = 0, nil
	*s = (*s)[:last]
	if last == 0 {
		*s = nil // release the memory of a burst
	}
	return e
}
