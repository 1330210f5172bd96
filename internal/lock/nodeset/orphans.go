package nodeset

import (
	"hash/maphash"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/lock/token"
)

// maxLingering limits the size of a generation of Orphans.
const maxLingering = 10_000

// Orphans are the values of this client that nobody holds but that may still be on a node.
// An attempt that finds one must not mistake it for another client's lock.
//
// Values are reference counted. A removed reference lingers, because a reply that contains the value
// may still be on its way to an attempt. It is kept for at least the duration in the field linger,
// unless maxLingering other references are removed first.
//
// Every release passes through here, so only 64-bit hashes are stored, which the garbage collector
// does not have to follow.
type Orphans struct {
	linger time.Duration
	seed   maphash.Seed

	mu                sync.Mutex // guards the following fields
	references        map[uint64]int
	current, previous map[uint64]struct{} // the generations of removed references
	since             time.Time           // when the current generation began; zero before the first
}

func (o *Orphans) init(linger time.Duration) {
	o.linger, o.seed, o.references = linger, maphash.MakeSeed(), map[uint64]int{}
}

func (o *Orphans) hash(value token.Value) uint64 { return maphash.String(o.seed, string(value)) }

// Add adds a reference to value.
func (o *Orphans) Add(value token.Value) {
	hash := o.hash(value)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.references[hash]++
}

// Remove removes a reference to value.
func (o *Orphans) Remove(value token.Value) {
	hash := o.hash(value)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.references[hash]--
	if o.references[hash] <= 0 {
		delete(o.references, hash)
	}

	switch age := time.Since(o.since); {
	case age > 2*o.linger: // both generations have expired, so free the memory of a burst
		o.current, o.previous, o.since = map[uint64]struct{}{}, map[uint64]struct{}{}, time.Now()
	case age > o.linger, len(o.current) >= maxLingering:
		clear(o.previous)
		o.current, o.previous, o.since = o.previous, o.current, time.Now()
	}
	o.current[hash] = struct{}{}
}

// Has reports whether value is an orphan, or recently was one.
func (o *Orphans) Has(value token.Value) bool {
	hash := o.hash(value)
	o.mu.Lock()
	defer o.mu.Unlock()
	_, isCurrent := o.current[hash]
	_, isPrevious := o.previous[hash]
	return o.references[hash] > 0 || isCurrent || isPrevious
}
