package minheap

import (
	"math/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHeapMatchesAModelUnderRandomOperations(t *testing.T) {
	for seed := range int64(20) {
		random := rand.New(rand.NewSource(seed))
		due := func() time.Duration { return time.Duration(random.Intn(100)) }
		var h Heap[int]
		entries, queued := make([]Entry[int], 32), map[*Entry[int]]bool{}
		for step := range 1000 {
			e := &entries[random.Intn(len(entries))]
			switch op := random.Intn(10); {
			case op < 5 && !queued[e]:
				e.Due, queued[e] = due(), true
				h.Push(e)
			case op < 7:
				e.Due = due()
				h.Fix(e)
			case op == 7:
				h.Remove(e)
				delete(queued, e)
			case op == 8:
				visited := 0
				h.Update(func(e *Entry[int]) { e.Due = due(); visited++ })
				require.Equal(t, len(queued), visited)
			case h.Len() > 0:
				first := h.Peek()
				require.Same(t, first, h.Pop())
				delete(queued, first)
			}
			require.Equal(t, len(queued), h.Len(), "seed %d, step %d", seed, step)
			for i := range entries {
				if e := &entries[i]; e.Queued() != queued[e] || queued[e] && e.Due < h.Peek().Due {
					t.Fatalf("seed %d, step %d: entry %d is misplaced", seed, step, i)
				}
			}
		}
	}
}
