package retry

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

// An outage is a run of tries without a quorum. The nodes' health cannot tell when it began, because
// health changes with every reply and connection.
type outage struct {
	since  time.Time // when the first of those tries began
	expiry time.Time // when the outage ends, unless another try has begun by then and fails
}

// outages holds the outages of a client by route, so that the healthy shards of a Cluster do not end
// the outage of a failed shard; see nodeset.Set.Route. It is safe for concurrent use.
type outages struct {
	exist atomic.Bool // byRoute is not empty; lets a healthy client avoid the mutex

	mu      sync.Mutex
	byRoute map[string]outage // guarded by mu
}

// fail records a try without a quorum that started at began, and returns the start of its outage.
// That outage now lasts at least until expiry.
func (o *outages) fail(route string, began, expiry time.Time) (since time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	current := o.byRoute[route]
	if !began.Before(current.expiry) {
		current.since = began
	}
	if expiry.After(current.expiry) {
		current.expiry = expiry
	}

	o.byRoute[route] = current
	o.exist.Store(true)
	return current.since
}

// end records that a quorum has answered on route. It also forgets the expired outages, whose routes
// may never be used again after a failover.
func (o *outages) end(route string, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()

	delete(o.byRoute, route)
	maps.DeleteFunc(o.byRoute, func(_ string, other outage) bool { return now.After(other.expiry) })
	o.exist.Store(len(o.byRoute) > 0)
}
