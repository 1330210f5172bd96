package redlockprom

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"
)

// validLabel replaces invalid UTF-8, on which the Prometheus client panics.
func validLabel(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// A cache holds the metrics for each value of a label. Entries are never evicted, so a gauge is
// decremented under the label that it was incremented under. Reads are lock-free, because the
// cache is read for every node answer.
type cache[V any] struct {
	make   func(label string) V
	limit  int        // labels after which new keys share OverflowLabel; zero or less means no limit
	mu     sync.Mutex // held to write
	values atomic.Pointer[map[string]V]
}

// get returns the metrics for key, and creates them on first use.
func (c *cache[V]) get(key string) V {
	if v, ok := c.load()[key]; ok {
		return v
	}
	key = validLabel(key)
	values := c.load()
	if v, ok := values[c.labelIn(values, key)]; ok {
		return v
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	values = c.load()
	label := c.labelIn(values, key)
	if v, ok := values[label]; ok {
		return v
	}

	label = strings.Clone(label) // the caller may reuse the bytes of key
	next := make(map[string]V, len(values)+1)
	maps.Copy(next, values)
	next[label] = c.make(label)
	c.values.Store(&next)
	return next[label]
}

func (c *cache[V]) load() map[string]V {
	if values := c.values.Load(); values != nil {
		return *values
	}
	return nil
}

// labelIn returns key if values has it or has room for it, and OverflowLabel otherwise.
func (c *cache[V]) labelIn(values map[string]V, key string) string {
	if _, ok := values[key]; ok || c.limit <= 0 || len(values) < c.limit {
		return key
	}
	return OverflowLabel
}
