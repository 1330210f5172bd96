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
			r.Nodes = append(r.Nodes, redis.ClusterNode{Addr: fmt.Sprint(host, ":", server[1]), ID: id})
		}
		m = append(m, r)
	}
	m.resolve(from)
	return m, true
}

// noAddress is announced for a server whose address the Cluster has lost. A lone TLS-only server
// also announces it for itself.
const noAddress = ":0"

// resolve completes the addresses and IDs that the server at from has announced.
func (m Map) resolve(from string) {
	shared := m.sharedAddresses()
	hasOneAddress := len(m.Servers()) == 1

	for _, r := range m {
		for i := range r.Nodes {
			server := &r.Nodes[i]
			switch {
			case shared[server.Addr]:
				// Keep a port 0. The port of from would merge the masters, and a scan would miss keys.
				server.Addr = net.JoinHostPort(splitAnnounced(server.Addr, from))
			case server.Addr == noAddress && hasOneAddress:
				server.Addr = from
			default:
				server.Addr = Resolve(server.Addr, from)
			}
			server.ID = cmp.Or(server.ID, server.Addr)
		}
	}
}

// sharedAddresses returns the set of addresses that belong to more than one master.
func (m Map) sharedAddresses() map[string]bool {
	shared := map[string]bool{}
	ids := map[string]string{} // by address
	for _, r := range m {
		master := r.Nodes[0]
		if id, seen := ids[master.Addr]; seen && id != master.ID {
			shared[master.Addr] = true
		}
		ids[master.Addr] = master.ID
	}
	return shared
}

// Resolve converts an address that the server at from has announced into one that can be dialed.
// It replaces an empty host with the host of from, and adds brackets to an IPv6 address.
//
// It also replaces port 0, which a TLS-only server without tls-cluster announces, with the port of
// from. A server with neither host nor port keeps port 0, so that it counts as unreachable.
func Resolve(addr, from string) string {
	host, port := splitAnnounced(addr, from)
	if port == "0" && addr != noAddress {
		_, port, _ = net.SplitHostPort(from)
	}
	return net.JoinHostPort(host, port)
}

// splitAnnounced splits an address whose IPv6 host may lack brackets. An empty host means the host of from.
func splitAnnounced(addr, from string) (host, port string) {
	colon := strings.LastIndexByte(addr, ':')
	host = strings.Trim(addr[:max(colon, 0)], "[]")
	if host == "" {
		host, _, _ = net.SplitHostPort(from)
	}
	return host, addr[colon+1:]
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

// MasterOf returns the address of the master for slot, or "" if the slot has none.
func (m Map) MasterOf(slot uint16) string {
	for _, r := range m {
		if r.Start <= int(slot) && int(slot) <= r.End {
			return r.Nodes[0].Addr
		}
	}
	return ""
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
