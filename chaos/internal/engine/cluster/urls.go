package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/tools/userinput"
)

// NewURLs returns a cluster of user-supplied servers. Faults are injected only on the client side,
// by proxies and in the clients. Besides the clients' commands, the servers receive INFO SERVER, and
// for keys with the plan's KeyPrefix, GET, PTTL and the commands for one test lock with a TTL of 10 s.
//
// A proxy must be able to read messages, so it terminates TLS: it connects to the server with TLS,
// verifies the certificate as described at [Masters], and serves plain text on loopback. Clients
// authenticate themselves.
func NewURLs(s Setup, urls []string) (_ Cluster, err error) {
	if s.Plan.KeyPrefix == "" {
		return nil, errors.New("user-supplied servers need a key prefix")
	}
	masters, err := Masters(urls)
	if err != nil {
		return nil, err
	}
	if s.Plan.Nodes > len(masters) {
		return nil, fmt.Errorf("the plan needs %d nodes, got %d URLs", s.Plan.Nodes, len(masters))
	}
	if err := preflight(masters[:s.Plan.Nodes], s.Plan.KeyPrefix, s.Plan.ClientTimeout()); err != nil {
		return nil, err
	}
	var servers []server
	for _, m := range masters[:s.Plan.Nodes] {
		servers = append(servers, &urlServer{Master: m, direct: redis.NewClient(m.directOptions())})
	}
	return newProxied(s, servers)
}

// A Master is a user-supplied server.
type Master struct{ options *redis.Options }

// Masters parses URLs as redlock.Open does. Errors do not contain the URLs.
//
// As in the redlock command, the environment variable REDLOCK_CA may name a PEM file with the CA
// certificates for rediss:// URLs, which replace the system's.
func Masters(urls []string) (masters []Master, err error) {
	nodes, err := nodelist.Options(urls)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", redlock.ErrInvalid, err)
	}
	client, err := redlock.New(nodes, nil) // rejects repeated servers, and does not connect yet
	if err != nil {
		return nil, err
	}
	defer client.Close()
	roots, err := userinput.RootsFromEnv()
	if err != nil {
		return nil, err
	}
	for _, options := range nodes {
		if options.TLSConfig != nil {
			options.TLSConfig.RootCAs = roots
		}
		masters = append(masters, Master{options})
	}
	return masters, nil
}

// String describes the server without its password.
func (m Master) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, database %d", m.options.Addr, m.options.DB)
	if m.options.Username != "" && m.options.Password != "" { // a user name alone may be a password whose colon was omitted
		fmt.Fprintf(&b, ", user %s", m.options.Username)
	}
	switch {
	case m.options.TLSConfig != nil && m.options.TLSConfig.InsecureSkipVerify:
		b.WriteString(", TLS without certificate verification")
	case m.options.TLSConfig != nil:
		b.WriteString(", TLS")
	}
	return b.String()
}

func (m Master) dial(ctx context.Context) (net.Conn, error) {
	plain := &net.Dialer{Timeout: 5 * time.Second}
	network := cmp.Or(m.options.Network, "tcp")
	if m.options.TLSConfig == nil {
		return plain.DialContext(ctx, network, m.options.Addr)
	}
	secure := &tls.Dialer{NetDialer: plain, Config: m.options.TLSConfig}
	return secure.DialContext(ctx, network, m.options.Addr)
}

// directOptions returns options for connecting without a proxy. They omit the URL's pool sizes and
// timeouts, and disable retries and go-redis's optional setup commands.
func (m Master) directOptions() *redis.Options {
	o := m.options
	return &redis.Options{
		Addr: o.Addr, Username: o.Username, Password: o.Password, DB: o.DB, Protocol: cmp.Or(o.Protocol, 2),
		Dialer:     func(ctx context.Context, _, _ string) (net.Conn, error) { return m.dial(ctx) },
		MaxRetries: -1, PoolSize: 1, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
}

// preflight acquires and releases a lock on each server separately, to report in advance a server
// that is down or too slow, or whose user lacks a permission. It holds all of these locks at once,
// so it also detects two URLs that lead to the same data.
func preflight(masters []Master, prefix string, nodeTimeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for i, m := range masters {
		client, err := redlock.New([]*redis.Options{m.directOptions()}, &redlock.Options{
			KeyPrefix: prefix, Owner: "try-out",
			NodeTimeout: 5 * time.Second, // the first answer may be slow
		})
		if err != nil {
			return err
		}
		defer client.Close()
		lock, err := client.TryAcquire(ctx, "hello", 10*time.Second)
		if errors.Is(err, redlock.ErrHeld) {
			return fmt.Errorf("server %d (%v) has the key of an earlier one: they are the same server, or share data", i+1, m)
		}
		if err != nil {
			return fmt.Errorf("server %d (%v): %w", i+1, m, err)
		}
		defer func() { _ = lock.Release(ctx) }() // if this fails, the lock expires
		if err := lock.Extend(ctx, 10*time.Second); err != nil {
			return fmt.Errorf("server %d (%v): %w", i+1, m, err)
		}
		server := &urlServer{Master: m, direct: redis.NewClient(m.directOptions())}
		var ttl, fastest time.Duration
		var ok bool
		for tries := 0; tries < 5 && err == nil && (tries == 0 || fastest > nodeTimeout); tries++ {
			start := time.Now()
			_, ttl, ok, err = server.get(prefix + "hello")
			fastest = time.Since(start) / 2 // the mean of two round trips, GET and PTTL
		}
		_ = server.close()
		if err != nil || !ok || ttl <= 0 {
			return fmt.Errorf("server %d (%v): reading the test key with GET and PTTL: found %v with TTL %v: %w", i+1, m, ok, ttl, cmp.Or(err, errors.New("want the test lock's key")))
		}
		if fastest > nodeTimeout {
			return fmt.Errorf("server %d (%v) takes %v to answer, more than the clients' timeout of %v: run chaos on your clients' network, or raise -node-timeout", i+1, m, fastest, nodeTimeout)
		}
	}
	return nil
}

type urlServer struct {
	Master
	direct *redis.Client // bypasses the proxies
}

// contact implements [guarded].
func (u *urlServer) contact() Contact {
	o := u.options
	return Contact{Username: o.Username, Password: o.Password, DB: o.DB, Protocol: o.Protocol}
}

func (u *urlServer) can(fault string) error { return CanURLs(fault) }

// CanURLs returns nil if a cluster of user-supplied servers supports the fault, or [ErrCannot] with
// the reason.
func CanURLs(fault string) error {
	if f, _ := plan.Find(fault); f.On.OfClients() || f.On == plan.Messages {
		return nil
	}
	return fmt.Errorf("%s: %w", fault, errNotOurs)
}

// errNotOurs rejects faults that would modify a server.
var errNotOurs = fmt.Errorf("%w: it would modify a user-supplied server", ErrCannot)

func (u *urlServer) kill() error              { return errNotOurs }
func (u *urlServer) start(bool) error         { return errNotOurs }
func (u *urlServer) pause() error             { return errNotOurs }
func (u *urlServer) resume() error            { return errNotOurs }
func (u *urlServer) flush() error             { return errNotOurs }
func (u *urlServer) remove([]string) error    { return errNotOurs }
func (u *urlServer) flushScripts() error      { return errNotOurs }
func (u *urlServer) jump(time.Duration) error { return errNotOurs }
func (u *urlServer) rate(float64) error       { return errNotOurs }
func (u *urlServer) isDown() (bool, error)    { return false, errNotOurs }
func (u *urlServer) isPaused() (bool, error)  { return false, errNotOurs }

// offset is unsupported, because it needs permission for TIME, which the lock does not require.
func (u *urlServer) offset() (time.Duration, error) { return 0, errNotOurs }

func (u *urlServer) get(key string) (value string, ttl time.Duration, ok bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	value, err = u.direct.Get(ctx, key).Result()
	if errors.Is(err, redis.Nil) {
		return "", 0, false, nil
	}
	if err != nil {
		return "", 0, false, err
	}
	switch ttl, err = u.direct.PTTL(ctx, key).Result(); ttl {
	case -2: // the key expired after the GET
		return "", 0, false, err
	default:
		return value, ttl, true, err
	}
}

func (u *urlServer) close() error { return u.direct.Close() }
