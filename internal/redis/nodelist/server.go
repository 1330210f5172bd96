package nodelist

import (
	"cmp"
	"net"
	"slices"

	"github.com/redis/go-redis/v9"
)

// Server returns the options for the server at addr, which belongs to a's Cluster or Sentinel group.
func (a Address) Server(addr string) *redis.Options {
	opt := *a.Options
	opt.Addr = addr
	switch {
	case opt.TLSConfig == nil:
	case a.TLSFor != nil:
		opt.TLSConfig = a.TLSFor(a.serverName(addr))
	default:
		opt.TLSConfig = opt.TLSConfig.Clone()
		opt.TLSConfig.ServerName = a.serverName(addr)
	}
	if a.Customize != nil {
		return a.Customize(&opt)
	}
	return &opt
}

// serverName returns the name that the certificate of the server at addr must have. That is its own
// host, with two exceptions. A configured name that is not a seed's host applies to all servers. So
// does a seed's host name if addr has an IP address, which certificates rarely list.
// An empty host means localhost.
func (a Address) serverName(addr string) string {
	host, name := hostOf(addr), cmp.Or(a.TLSConfig.ServerName, hostOf(a.Addr))
	isExplicit := !slices.ContainsFunc(a.Seeds, func(seed string) bool { return hostOf(seed) == name })
	if isExplicit || net.ParseIP(host) != nil && net.ParseIP(name) == nil {
		return cmp.Or(name, "localhost")
	}
	return cmp.Or(host, a.TLSConfig.ServerName, "localhost")
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}
