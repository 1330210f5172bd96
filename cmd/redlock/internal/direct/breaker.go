package direct

import (
	"sync"

	"github.com/redis/go-redis/v9"
)

// A breaker is a circuit breaker for one server, and implements [redis.Limiter]. After a timeout or a
// network error, it fails all later requests, so that a hung server delays a command only once.
type breaker struct {
	mu      sync.Mutex
	failure error // guarded by mu
}

// Allow returns the error of the first request that got no reply, or nil.
func (b *breaker) Allow() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failure
}

// ReportResult notes the result of a request.
func (b *breaker) ReportResult(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == nil && IsGone(err) {
		b.failure = err
	}
}

// breakers has one breaker per address, which all clients of that server share. The failure of one
// shard of a Cluster therefore leaves the other shards usable.
type breakers struct {
	mu        sync.Mutex
	byAddress map[string]*breaker // guarded by mu
}

func (all *breakers) of(o *redis.Options) *breaker {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byAddress == nil {
		all.byAddress = map[string]*breaker{}
	}
	if all.byAddress[o.Addr] == nil {
		all.byAddress[o.Addr] = &breaker{}
	}
	return all.byAddress[o.Addr]
}
