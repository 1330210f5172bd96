package redisnode

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/internal/wait"
)

const (
	reloadPause  = 250 * time.Millisecond // average of the jittered pause between two reloads
	recheckAfter = 5 * time.Second        // the age at which recheck reloads the map
	drainTime    = time.Minute            // minimum time for which a shard that is not a master stays open
)

var errFormerMaster = errors.New("the server is no longer a master")

// A view is the immutable result of reloading the slot map.
type view struct {
	slots   cluster.Map // nil before the first success, and while another node uses the same servers
	masters []*shard
	addrs   []string // addresses of the masters

	at  time.Time // when the reload ended
	err error     // the reload's error; if no server replied, the fields above keep their values
}

// Masters returns the addresses of the masters, which the caller must not modify. The client calls
// it while the node is unhealthy. It therefore rechecks the map, to notice a failover even if no
// request goes to the failed master.
func (c *Cluster) Masters() []string {
	c.recheck()
	return c.view.Load().addrs
}

// recheck reloads the slot map if it is old, or if the last reload failed.
func (c *Cluster) recheck() {
	if v := c.view.Load(); v.err != nil || time.Since(v.at) > recheckAfter {
		c.reload()
	}
}

// reload starts to read the slot map, unless that is under way. It returns a channel that is closed
// when the new view is in place.
func (c *Cluster) reload() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.loading == nil {
		c.loading = make(chan struct{})
		go c.load()
	}
	return c.loading
}

// awaitReload reloads the slot map and waits for the result. If the previous reload failed, it
// waits only as long as a healthy server needs, and then returns that error.
func (c *Cluster) awaitReload(ctx context.Context) error {
	var impatient <-chan time.Time
	if c.view.Load().err != nil {
		impatient = time.After(handshakeWait(c.settings.NodeTimeout))
	}
	select {
	case <-c.reload():
	case <-impatient:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return cmp.Or(context.Cause(c.closeCtx), c.view.Load().err)
}

func (c *Cluster) load() {
	var slots cluster.Map
	err := wait.For(c.closeCtx, time.Until(c.view.Load().at.Add(jitter(reloadPause))))
	if err == nil {
		slots, err = c.readMap(c.closeCtx)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.siblings.mu.Lock()
	defer c.siblings.mu.Unlock()
	if err != nil {
		failed := *c.view.Load()
		failed.at, failed.err = time.Now(), err
		c.view.Store(&failed)
	} else if err := c.siblings.checkLocked(c, slots); err != nil {
		c.routeLocked(&view{at: time.Now(), err: err})
	} else {
		c.routeLocked(&view{at: time.Now(), slots: slots, addrs: slots.Masters()})
	}
	close(c.loading)
	c.loading = nil
}

// routeLocked fills in the masters of v, and routes by v from now on.
func (c *Cluster) routeLocked(v *view) {
	var fallback *shard // gets the slots without an owner, and replies CLUSTERDOWN or MOVED
	for _, addr := range v.addrs {
		fallback = c.shardLocked(addr)
		v.masters = append(v.masters, fallback)
	}
	owners := make([]*shard, cluster.Slots)
	for _, r := range v.slots {
		owner := c.shardLocked(r.Nodes[0].Addr)
		for slot := r.Start; slot <= r.End; slot++ {
			owners[slot] = owner
		}
	}
	for slot, owner := range owners {
		c.owners[slot].Store(cmp.Or(owner, fallback))
	}
	previous := c.view.Swap(v)
	for addr, s := range c.shards {
		switch {
		case slices.Contains(v.masters, s):
			s.asMaster.Store(v)
			s.start.Do(s.startLocked)
		case slices.Contains(previous.masters, s):
			s.neededAt = time.Now() // keep the shard open for its pending requests
			go s.sender.abandon(errFormerMaster)
		case time.Since(s.neededAt) > drainTime:
			delete(c.shards, addr)
			_ = s.Close()
		}
	}
}
