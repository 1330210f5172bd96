// Package cluster has the key names, the slot map and the errors of a node that is a whole Redis
// Cluster. It does no I/O. Package redisnode routes the requests.
package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// ErrMigrating means that no shard would execute a command, because its slot is being moved.
var ErrMigrating = errors.New("the key's slot is migrating")

// A ShardError is a failure of one master, which says nothing about the others.
type ShardError struct {
	Addr string
	Err  error
}

func (e *ShardError) Error() string { return "shard " + e.Addr + ": " + e.Err.Error() }
func (e *ShardError) Unwrap() error { return e.Err }

// A Map is a reply to CLUSTER SLOTS. The first server of each range is its master.
type Map []redis.ClusterSlot

// ParseMap converts the reply of the server at from, and reports whether it is well-formed. The
// parser of go-redis fails on a null host, which a server behind a load balancer may announce.
func ParseMap(reply []any, from string) (m Map, ok bool) {
	for _, element := range reply {
		fields, _ := element.([]any)
		if len(fields) < 3 {
			return nil, false
		}
		start, hasStart := fields[0].(int64)
		end, hasEnd := fields[1].(int64)
		if !hasStart || !hasEnd || start < 0 || end >= Slots {
			return nil, false
		}
		r := redis.ClusterSlot{Start: int(start), End: int(end)}
		for _, field := range fields[2:] {
			server, _ := field.([]any)
			if len(server) < 3 {
				return nil, false
			}
			host, _ := server[0].(string)
			id, _ := server[2].(string)
			addr := Resolve(fmt.Sprint(host, ":", server[1]), from)
			r.Nodes = append(r.Nodes, redis.ClusterNode{Addr: addr, ID: cmp.Or(id, addr)})
		}
		m = append(m, r)
	}
	return m, true
}

// Resolve converts an address that the server at from has announced into one that can be dialed.
// It replaces an empty host with the host of from, and adds brackets to an IPv6 address.
func Resolve(addr, from string) string {
	colon := strings.LastIndexByte(addr, ':')
	own, _, _ := net.SplitHostPort(from)
	return net.JoinHostPort(cmp.Or(addr[:max(colon, 0)], own), addr[colon+1:])
}

// Masters returns the sorted addresses of the masters that own slots.
func (m Map) Masters() []string {
	var addrs []string
	for _, r := range m {
		addrs = append(addrs, r.Nodes[0].Addr)
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// Servers returns the IDs of the masters and their replicas, by address.
func (m Map) Servers() map[string]string {
	ids := map[string]string{}
	for _, r := range m {
		for _, server := range r.Nodes {
			ids[server.Addr] = server.ID
		}
	}
	return ids
}

// IDs returns the IDs of the masters and their replicas.
func (m Map) IDs() []string { return slices.Collect(maps.Values(m.Servers())) }

// Overlaps reports whether m and other have a server in common, and so describe one Cluster.
func (m Map) Overlaps(other Map) bool {
	ids := other.IDs()
	for _, id := range m.Servers() {
		if slices.Contains(ids, id) {
			return true
		}
	}
	return false
}
