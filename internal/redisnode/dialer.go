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

// How long a server may take to show what it speaks. It is asked in clear when a TLS
// handshake has taken plaintextProbe, or half of what it may take: the attempt is over before
// the next begins. It is asked for TLS when it has refused the first connection in clear
// without a word, which holds up that answer.
const (
	plaintextProbe = maxRedial / 2
	tlsProbe       = maxRedial / 10
)

// Errors of a server that is configured for something else than its client.
var (
	errWantsTLS       = errors.New("the server speaks TLS, the client does not: use rediss:// or TLSConfig")
	errWantsPlaintext = errors.New("the server does not speak TLS, the client does: use redis:// or no TLSConfig")
)

// dialer returns the Dialer of a node.
//
// go-redis's default Dialer is replaced only by one that uses TLS. Without a TLSConfig in opt, it
// may still belong to another client that has one, and a plain connection would expose the password.
func dialer(opt *redis.Options, s Settings) dialFunc {
	plain := &net.Dialer{KeepAlive: -1}
	if s.TCPKeepAlive > 0 {
		// Asked three times, and given up after twice the time in all.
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

// tlsDialer returns a dialer whose handshake ends with its context, unlike that of go-redis. It
// also detects a server without TLS, which would wait for the end of a line forever.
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

// isDefaultDialer reports whether dial is what go-redis puts into the options of a
// client that has no Dialer. It cannot be cancelled during a TLS handshake. Only its
// name tells it, which inlining changes: with another name it is used like a
// caller's own, as it is.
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

// An endpoint is where a connection was dialed, and how.
type endpoint struct {
	dial          func(ctx context.Context, network, addr string) (net.Conn, error)
	network, addr string
}

// speaksTLS reports whether a server that ended a connection in clear before it said
// a word answers a TLS handshake. Nothing is sent on that connection, so its
// certificate does not matter.
func (e endpoint) speaksTLS(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, tlsProbe)
	defer cancel()
	raw, err := e.dial(ctx, e.network, e.addr)
	if err != nil {
		return false
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { raw.Close() })()
	err = tls.Client(raw, &tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) //nolint:gosec // see above
	var alert *net.OpError
	return err == nil || errors.As(err, &alert) && isAlert(alert)
}
