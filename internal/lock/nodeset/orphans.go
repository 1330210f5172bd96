package nodeset

import (
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/lock/token"
)

// maxLingering limits the removed references that are retained, because expired entries are
// pruned only by the next call to Remove.
const maxLingering = 10_000

// Orphans are the values of this client that nobody holds but that may still be on a node.
// An attempt that finds one must not mistake it for another client's lock.
//
// Values are reference counted. A removed reference lingers for a while, because a reply that
// contains the value may still be on its way to an attempt.
type Orphans struct {
	linger time.Duration

	mu      sync.Mutex
	values  map[token.Value]int // guarded by mu
	removed []removal           // oldest first; guarded by mu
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
		o.values = make(map[token.Value]int)
	}
	o.values[value]++
}

// Remove removes a reference to value.
func (o *Orphans) Remove(value token.Value) {
	now := time.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.removed = append(o.removed, removal{value, now.Add(o.linger)})
	for len(o.removed) > maxLingering || len(o.removed) > 0 && o.removed[0].until.Before(now) {
		oldest := o.removed[0].value
		o.removed[0] = removal{} // the backing array outlives the entry
		o.removed = o.removed[1:]
		if count := o.values[oldest]; count > 1 {
			o.values[oldest] = count - 1
		} else {
			delete(o.values, oldest)
		}
	}
}

// Has reports whether value is an orphan, or recently was one.
func (o *Orphans) Has(value token.Value) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.values[value] > 0
}
