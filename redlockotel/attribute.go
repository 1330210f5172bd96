package redlockotel

import (
	"strings"
	"sync"

	"go.opentelemetry.io/otel/attribute"
)

// validUTF8 replaces invalid UTF-8. An OTLP exporter drops a whole batch if one string in it
// is invalid.
func validUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// text returns an attribute for a string that comes from the caller or from a server.
func text(key, value string) attribute.KeyValue { return attribute.String(key, validUTF8(value)) }

// A labelSet limits the distinct values of an attribute. Values are never evicted, so a
// counter is decremented under the value that it was incremented under.
type labelSet struct {
	limit int // negative means none

	mu   sync.RWMutex
	seen map[string]string // the set's own copy of each value; guarded by mu
}

// admit returns a copy of label as valid UTF-8, or OverflowLabel if label is new and the set is
// full. The SDK keeps the result, whereas the caller may reuse the bytes of label.
func (s *labelSet) admit(label string) string {
	label = validUTF8(label)
	if s.limit < 0 {
		return strings.Clone(label)
	}

	s.mu.RLock()
	own, known := s.seen[label]
	full := len(s.seen) >= s.limit
	s.mu.RUnlock()
	switch {
	case known:
		return own
	case !full:
		if own = strings.Clone(label); s.add(own) {
			return own
		}
	}
	return OverflowLabel
}

// add adds label if there is room, and reports whether the set now contains it.
func (s *labelSet) add(label string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.seen) < s.limit {
		s.seen[label] = label
	}
	_, ok := s.seen[label]
	return ok
}
