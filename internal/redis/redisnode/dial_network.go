package redisnode

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"reflect"
	"runtime"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// Time limits of the probes that detect a TLS mismatch. A server is probed without TLS once a TLS
// handshake has taken plaintextProbe or half of ConnectTimeout, so the probe ends before the next
// dial starts. A server that closes the first plaintext connection without a reply is probed with
// TLS. That probe delays the dial's error, so tlsProbe is short.
const (
	plaintextProbe = maxRedial / 2
	tlsProbe       = maxRedial / 10
)

// These errors report that only one side of a connection uses TLS.
var (
	errWantsTLS       = errors.New("the server speaks TLS, the client does not: use rediss:// or TLSConfig")
	errWantsPlaintext = errors.New("the server does not speak TLS, the client does: use redis:// or no TLSConfig")
)

// A dialFunc is the type of redis.Options.Dialer.
type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// dialer returns the dial function for a node with the given options.
//
// The default Dialer of go-redis is replaced only if opt has a TLSConfig. Otherwise that Dialer may
// come from another client that uses TLS, and a plaintext connection would expose the password.
func dialer(opt *redis.Options, s Settings) dialFunc {
	plain := &net.Dialer{KeepAlive: -1}
	if s.TCPKeepAlive > 0 {
		// With three probes, a dead connection is closed after about twice TCPKeepAlive.
		plain.KeepAliveConfig = net.KeepAliveConfig{
			Enable: true, Idle: s.TCPKeepAlive, Interval: max(s.TCPKeepAlive/3, time.Second), Count: 3,
		}
	}
	switch {
	case IsSentinel(opt):
		return interruptible(opt.Dialer)
	case opt.Dialer != nil && !isDefaultDialer(opt.Dialer):
		return opt.Dialer
	case opt.TLSConfig != nil:
		return tlsDialer(plain, opt.TLSConfig, s.ConnectTimeout)
	case opt.Dialer != nil:
		return withKeepAlive(interruptible(opt.Dialer), plain.KeepAliveConfig)
	default:
		return plain.DialContext
	}
}

// interruptible returns a dialer that returns soon after its context ends. The Dialer of a
// failover client may not, because it waits for other lookups and calls the program's own Dialer.
func interruptible(dial dialFunc) dialFunc {
	type dialed struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		results := make(chan dialed)
		abandoned := make(chan struct{})
		defer close(abandoned)
		go func() {
			conn, err := dial(ctx, network, addr)
			select {
			case results <- dialed{conn, err}:
			case <-abandoned:
				if err == nil {
					_ = conn.Close()
				}
			}
		}()

		select {
		case result := <-results:
			return result.conn, result.err
		case <-ctx.Done():
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the dial's own error names what timed out
			select {
			case result := <-results:
				return result.conn, result.err
			case <-time.After(dialErrorGrace):
			}
		}
		return nil, ctx.Err()
	}
}

// withKeepAlive replaces the TCP keep-alive settings of the connections from dial.
func withKeepAlive(dial dialFunc, config net.KeepAliveConfig) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		if tcp, ok := lowerLayer(conn).(*net.TCPConn); ok {
			_ = tcp.SetKeepAliveConfig(config) // net.Dialer ignores this error too
		}
		return conn, nil
	}
}

// tlsDialer returns a dialer that, unlike the default Dialer of go-redis, reports its progress and
// detects a server without TLS, which would wait for the end of a line forever.
func tlsDialer(plain *net.Dialer, config *tls.Config, connectTimeout time.Duration) dialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithCancelCause(ctx)
		defer cancel(nil)
		probe := time.AfterFunc(min(plaintextProbe, connectTimeout/2), func() {
			if speaksPlaintext(ctx, plain, network, addr) {
				cancel(errWantsPlaintext)
			}
		})
		defer probe.Stop()
		c, err := dialTLS(ctx, plain, config, network, addr)
		if err != nil && errors.Is(context.Cause(ctx), errWantsPlaintext) {
			return nil, errWantsPlaintext
		}
		return c, err
	}
}

// dialTLS is like tls.Dialer.DialContext, but reports progress before the handshake.
func dialTLS(ctx context.Context, d *net.Dialer, config *tls.Config, network, addr string) (net.Conn, error) {
	raw, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	progressOf(ctx)(accepted)
	if config.ServerName == "" {
		config = config.Clone()
		if config.ServerName, _, err = net.SplitHostPort(addr); err != nil {
			config.ServerName = addr
		}
	}
	secure := tls.Client(raw, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return secure, nil
}

// isDefaultDialer reports whether dial is the default Dialer of go-redis. Only the function's name
// identifies it, and inlining can change that name. An unrecognized dialer is used unchanged, like a
// custom Dialer.
func isDefaultDialer(dial func(context.Context, string, string) (net.Conn, error)) bool {
	name := runtime.FuncForPC(reflect.ValueOf(dial).Pointer()).Name()
	return strings.HasPrefix(name, "github.com/redis/go-redis/v9.") && strings.Contains(name, "NewDialer.func")
}

// speaksPlaintext reports whether a Redis server answers without TLS.
func speaksPlaintext(ctx context.Context, d *net.Dialer, network, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, plaintextProbe)
	defer cancel()
	c, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return false
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	var first [1]byte
	if _, err := io.WriteString(c, "PING\r\n"); err != nil {
		return false
	}
	_, err = io.ReadFull(c, first[:])
	return err == nil && (first[0] == '+' || first[0] == '-')
}

// An endpoint is a server's address and the function that dials it.
type endpoint struct {
	dial          func(ctx context.Context, network, addr string) (net.Conn, error)
	network, addr string
}

// speaksTLS reports whether the server responds to a TLS handshake. The probe sends no data after
// the handshake, so it need not verify the server's certificate.
func (e endpoint) speaksTLS(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, tlsProbe)
	defer cancel()
	raw, err := e.dial(ctx, e.network, e.addr)
	if err != nil {
		return false
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	err = tls.Client(raw, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) //nolint:gosec // the probe sends no data
	var alert *net.OpError
	return err == nil || errors.As(err, &alert) && isAlert(alert)
}
