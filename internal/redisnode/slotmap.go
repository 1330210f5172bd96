package redisnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/cluster"
	"github.com/quorumlock/redlock/internal/nodelist"
	"github.com/quorumlock/redlock/node"
)

const (
	reloadPause  = 250 * time.Millisecond // average of the jittered pause between two reloads
	recheckAfter = 5 * time.Second        // the age at which recheck reloads the map
	drainTime    = time.Minute            // minimum time for which a shard that is not a master stays open
)

var (
	errNoSlots      = errors.New("the Cluster has no master with slots")
	errFormerMaster = errors.New("the server is no longer a master")
)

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
	err := sleep(c.closeCtx, time.Until(c.view.Load().at.Add(jitter(reloadPause))))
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
			s.start.Do(s.startLocked)
		case slices.Contains(previous.masters, s):
			s.neededAt = time.Now() // keep the shard open for its pending requests
			go s.sender.turns.abandon(errFormerMaster)
		case time.Since(s.neededAt) > drainTime:
			delete(c.shards, addr)
			_ = s.Close()
		}
	}
}

// ReadMap returns the slot map of the Cluster at a. Each seed has timeout to reply.
func ReadMap(ctx context.Context, a nodelist.Address, timeout time.Duration) (cluster.Map, error) {
	c := NewCluster(a, Settings{NodeTimeout: timeout, ConnectTimeout: timeout})
	defer c.Close()
	return c.readMap(ctx)
}

// readMap returns the slot map of the first server that replies. It asks the next server when one
// fails or is slow.
func (c *Cluster) readMap(ctx context.Context) (cluster.Map, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type reply struct {
		slots cluster.Map
		err   error
	}
	addrs := c.candidates()
	replies := make(chan reply, len(addrs))
	var err error
	for asked, failed := 0, 0; failed < len(addrs); {
		var slow <-chan time.Time
		if asked < len(addrs) {
			s := c.shard(addrs[asked])
			go func() {
				slots, err := s.readMap(ctx)
				replies <- reply{slots, err}
			}()
			asked, slow = asked+1, time.After(min(4*c.settings.NodeTimeout, maxRedial/2))
		}
		select {
		case r := <-replies:
			if r.err == nil {
				return r.slots, nil
			}
			if failed++; !errors.Is(err, node.ErrConfig) {
				err = r.err
			}
		case <-slow:
		}
	}
	return nil, err
}

// candidates returns the servers to ask for the slot map: the connected masters in random order,
// because one may have an outdated map, then the seeds, and then the remaining servers.
func (c *Cluster) candidates() (addrs []string) {
	v := c.view.Load()
	for _, i := range rand.Perm(len(v.masters)) {
		if v.masters[i].HasConnection() {
			addrs = append(addrs, v.addrs[i])
		}
	}
	for _, addr := range slices.AppendSeq(slices.Clone(c.address.Seeds), maps.Keys(v.slots.Servers())) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// readMap sends CLUSTER SLOTS on a connection of its own.
func (s *shard) readMap(ctx context.Context) (cluster.Map, error) {
	var reply *redis.Cmd
	sock, err := s.sender.open(ctx, *s.sender.options, func(ctx context.Context, client *redis.Client) error {
		reply = client.Do(ctx, "cluster", "slots")
		return reply.Err()
	})
	if err != nil {
		return nil, err
	}
	sock.cancel()
	elements, err := reply.Slice()
	slots, ok := cluster.ParseMap(elements, s.addr)
	switch {
	case err != nil || !ok:
		return nil, s.sender.explain(fmt.Errorf("CLUSTER SLOTS: %w", cmp.Or(WithoutArguments(err), errBadReply)))
	case len(slots) == 0:
		return nil, errNoSlots
	default:
		return slots, nil
	}
}
