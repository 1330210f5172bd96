package cluster

import (
	"sync"

	"github.com/quorumlock/redlock/chaos/history"
)

// A Store has a version for each lock name. It accepts every write, even from a stale holder, so
// that the history shows whether the lock alone was enough.
type Store struct {
	log *history.Recorder

	mu       sync.Mutex
	versions map[string]int   // guarded by mu
	fences   map[string]int64 // the highest fencing token seen for each name; guarded by mu
}

// NewStore returns an empty store that records accesses in log.
func NewStore(log *history.Recorder) *Store {
	return &Store{log: log, versions: map[string]int{}, fences: map[string]int64{}}
}

// Access performs and records a Read or Write event. It returns the event with the resulting
// Version, and with Have set if a store that checks fencing tokens would have rejected it.
func (s *Store) Access(e history.Event) history.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	if have := s.fences[e.Name]; e.Fence >= have {
		s.fences[e.Name] = e.Fence
	} else if e.Fence > 0 {
		e.Have = have
	}
	if e.Kind == history.Write {
		s.versions[e.Name]++
	}
	e.Version = s.versions[e.Name]
	s.log.Add(e)
	return e
}
