package redisnode

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// ClusterClientAddress returns the address of the servers that a redis.ClusterClient with the options
// opt uses. It does no I/O.
//
// Without opt.ClusterSlots, that is a Cluster. With it, as from redis.NewFailoverClusterClient, it is
// a Sentinel group, whose options look like those of redis.NewFailoverClient.
func ClusterClientAddress(opt *redis.ClusterOptions) (nodelist.Address, error) {
	customize := customizer(opt.NewClient)
	if opt.ClusterSlots == nil {
		a, err := nodelist.ClusterAddress(opt)
		a.Customize = customize
		return a, err
	}
	shared := nodelist.ServerOptions(opt, sentinelAddr)
	group := customize(shared)
	dialer := &masterDialer{slots: opt.ClusterSlots, customize: customize, shared: shared, db: group.DB}
	group.Addr = sentinelAddr
	group.Dialer = dialer.dial
	return nodelist.Address{Options: group}, nil
}

// customizer returns a function that applies ClusterOptions.NewClient to a copy of a server's
// options. NewClient may change the address, the login or the database, so the function reads the
// options back from the new client.
func customizer(newClient func(*redis.Options) *redis.Client) func(*redis.Options) *redis.Options {
	return func(server *redis.Options) *redis.Options {
		opt := connectionOptions(server)
		opt.TLSConfig = opt.TLSConfig.Clone() // NewClient may set a ServerName for this server only

		client := newClient(opt)
		defer client.Close()
		customized := *client.Options()
		return &customized
	}
}

// serverOptions returns the options for the server that the Cluster lists as addr.
//
// If the Cluster comes from a redis.ClusterClient, a certificate may have either of two names: the
// name that [nodelist.Address.Server] infers from addr and the seeds, or the name that the client
// itself verifies. Each name gets its own handshake, so crypto/tls does all the verification.
func (c *Cluster) serverOptions(addr string) *redis.Options {
	a := c.address
	opt := a.Server(addr)
	if a.Customize == nil || a.TLSConfig == nil {
		return opt
	}
	if a.TLSConfig.ServerName == "" && strings.HasPrefix(opt.Addr, ":") { // go-redis has no name to verify
		return opt
	}

	clientOptions := sync.OnceValue(func() *redis.Options {
		server := *a.Options
		server.Addr = addr
		return a.Customize(&server)
	})
	dialLikeClient := func(ctx context.Context, _, _ string) (net.Conn, error) {
		server := clientOptions()
		return dialer(server, c.settings)(ctx, server.Network, server.Addr)
	}
	dialInferred := dialer(opt, c.settings)

	if opt.Addr == addr {
		opt.Dialer = withFallbackName(dialInferred, dialLikeClient)
	} else { // the translated address may be a proxy that routes by the name in the handshake
		opt.Dialer = withFallbackName(dialLikeClient, dialInferred)
	}
	return opt
}

// withFallbackName returns a dialer that calls fallback if the server's certificate lacks the name
// that dial verifies. If the certificate lacks both names, the error is that of dial.
func withFallbackName(dial, fallback dialFunc) dialFunc {
	isWrongName := func(err error) bool { return errors.As(err, new(x509.HostnameError)) }
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if !isWrongName(err) {
			return conn, err
		}

		conn, fallbackErr := fallback(ctx, network, addr)
		if isWrongName(fallbackErr) {
			return nil, err
		}
		return conn, fallbackErr
	}
}
