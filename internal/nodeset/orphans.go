package nodeset

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/token"
)

// maxLingering limits the removed values that are retained, because expired entries are
// pruned only by the next call to Remove.
const maxLingering = 10_000

// Orphans are the values of this client that nobody holds but that may still be on a node.
// An attempt that finds one must not mistake it for another client's lock.
//
// Values are reference counted. After its last removal a value lingers for a while, because
// an earlier attempt may have met it and not have heard so yet.
type Orphans struct {
	linger time.Duration

	mu      sync.Mutex
	values  map[token.Value]orphan // guarded by mu
	removed []removal              // oldest first; guarded by mu
}

type orphan struct {
	count int
	until time.Time // set when count is 0
}

type removal struct {
	value token.Value
	until time.Time
}

// Add adds a reference to value.
func (o *Orphans) Add(value token.Value) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.values == nil {
		o.values = make(map[token.Value]orphan)
	}
	o.values[value] = orphan{count: o.values[value].count + 1}
}

// Remove removes a reference to value.
func (o *Orphans) Remove(value token.Value) {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	left := orphan{count: o.values[value].count - 1}
	if left.count == 0 {
		left.until = now.Add(o.linger)
		o.removed = append(o.removed, removal{value, left.until})
	}
	o.values[value] = left
	for len(o.removed) > maxLingering || len(o.removed) > 0 && o.removed[0].until.Before(now) {
		oldest := o.removed[0]
		o.removed[0] = removal{} // the backing array outlives the entry
		o.removed = o.removed[1:]
		if o.values[oldest.value] == (orphan{until: oldest.until}) { // otherwise it was added again
			delete(o.values, oldest.value)
		}
	}
}

// Has reports whether value is an orphan, or recently was one.
func (o *Orphans) Has(value token.Value) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, ok := o.values[value]
	return ok
}
