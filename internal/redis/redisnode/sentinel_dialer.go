package redisnode

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/node"
)

// The Dialer of a go-redis failover client asks a Sentinel for the master and connects to it.
// sentinel_failover.go uses it to notice a failover.

// maxLookup outlasts the 45 s that go-redis's defaults need to replace a hung Sentinel.
const maxLookup = time.Minute

// sentinelAddr is the address that go-redis gives every failover client.
const sentinelAddr = "FailoverClient"

// IsSentinel reports whether opt comes from redis.NewFailoverClient, or from [ClusterClientAddress]
// for a Sentinel group.
func IsSentinel(opt *redis.Options) bool { return opt.Addr == sentinelAddr && opt.Dialer != nil }

// SameSentinel reports whether a and b come from one failover client. It also recognizes copies
// of the client's options, because they share the closure in Dialer.
func SameSentinel(a, b *redis.Options) bool {
	// Two Values of a func type are equal only if they hold the same closure. Value.Pointer
	// would compare the code, which all failover clients share.
	return IsSentinel(a) && IsSentinel(b) && reflect.ValueOf(a.Dialer) == reflect.ValueOf(b.Dialer)
}

// persistent returns a dialer that lets one dial at a time run for up to maxLookup or until the
// node is closed, whatever its context. go-redis turns to another Sentinel only after its own
// timeouts and retries are exhausted, and keeps a dead Sentinel if the context ends first.
func persistent(closeCtx context.Context, dial dialFunc) dialFunc {
	var running atomic.Bool
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if running.Swap(true) {
			return dial(ctx, network, addr)
		}
		defer running.Store(false)
		ctx, cancel := context.WithTimeout(closeCtx, maxLookup)
		defer cancel()
		return dial(ctx, network, addr)
	}
}

// A masterDialer dials the master that a ClusterOptions.ClusterSlots function names.
type masterDialer struct {
	slots     func(context.Context) ([]redis.ClusterSlot, error)
	customize func(*redis.Options) *redis.Options
	shared    *redis.Options // the options of every master, before customize
	db        int            // the database that the node selects

	latest atomic.Pointer[master] // saves a call of NewClient for each check of the address
}

// A master is an address from ClusterSlots, and the options that NewClient has made for it.
type master struct {
	addr    string
	options *redis.Options
}

func (d *masterDialer) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	slots, err := d.slots(ctx)
	if err != nil {
		return nil, fmt.Errorf("ClusterSlots: %w", err) // refusingMaster would blame the master for a bare error
	}
	addr, err := onlyMaster(slots)
	if err != nil {
		return nil, node.ConfigError(err)
	}
	server := d.optionsFor(addr)
	if server.DB != d.db {
		err := fmt.Errorf("NewClient selects database %d for %s, want %d as for other addresses", server.DB, addr, d.db)
		return nil, node.ConfigError(err)
	}
	return server.Dialer(ctx, server.Network, server.Addr)
}

func (d *masterDialer) optionsFor(addr string) *redis.Options {
	if latest := d.latest.Load(); latest != nil && latest.addr == addr {
		return latest.options
	}
	server := *d.shared
	server.Addr = addr
	options := d.customize(&server)
	d.latest.Store(&master{addr, options})
	return options
}

// onlyMaster returns the address of the master that has every slot, or an error if there is none.
func onlyMaster(slots []redis.ClusterSlot) (string, error) {
	const want = "want one master for all slots"
	byStart := func(a, b redis.ClusterSlot) int { return cmp.Compare(a.Start, b.Start) }
	addr := ""
	next := 0 // the first slot that has no master yet
	for _, r := range slices.SortedFunc(slices.Values(slots), byStart) {
		if r.Start > next || len(r.Nodes) == 0 {
			break
		}
		if addr != "" && r.Nodes[0].Addr != addr {
			return "", fmt.Errorf("ClusterSlots names the masters %s and %s, %s", addr, r.Nodes[0].Addr, want)
		}
		addr = r.Nodes[0].Addr
		next = max(next, r.End+1)
	}
	if next < cluster.Slots {
		return "", fmt.Errorf("ClusterSlots names no master for slot %d, %s", next, want)
	}
	return addr, nil
}
