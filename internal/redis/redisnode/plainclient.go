package redisnode

import (
	"context"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
)

// plainPoolSize limits the connections of a plain client, whatever the number of CPUs.
const plainPoolSize = 32

// NewPlainClient returns a go-redis client for the commands that a [Node] lacks, such as SCAN. It
// dials and logs in as a Node does, and it does not retry.
func NewPlainClient(opt *redis.Options, dialTimeout, commandTimeout time.Duration) *redis.Client {
	o := ownOptions(opt, Settings{ConnectTimeout: dialTimeout, TCPKeepAlive: DefaultKeepAlive})
	dial := o.Dialer
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout) // go-redis does not limit every dial of a custom Dialer
		defer cancel()
		return dial(ctx, network, addr)
	}
	o.Protocol = 2 // callers parse the replies of RESP2
	o.ReadTimeout = commandTimeout
	o.WriteTimeout = commandTimeout
	o.ContextTimeoutEnabled = true
	o.ReadBufferSize = 0 // the default, which suits long replies
	o.PoolSize = plainPoolSize
	o.Limiter = opt.Limiter
	return redis.NewClient(o)
}

// Explain returns the error that a [Node] would report in place of err, which came from a plain
// client with the given options. It may connect to the server, for up to timeout.
func Explain(ctx context.Context, opt *redis.Options, timeout time.Duration, err error) error {
	n := New(opt, Settings{NodeTimeout: timeout, ConnectTimeout: timeout})
	defer n.Close()
	err = WithoutArguments(err)
	switch {
	case hasReply(err, []string{unknownCommand}): // the handshake below recognizes a Sentinel
	case IsReply(err):
		return n.sender.hint(err)
	case isTimeout(err), isTLSConfig(err), ctx.Err() != nil:
		return err
	}
	// go-redis reports only EOF if the server wants TLS, or if it refuses the connection with a reply
	// such as "max number of clients reached".
	ping := func(ctx context.Context, client *redis.Client) error { return client.Ping(ctx).Err() }
	sock, openErr := n.sender.open(ctx, *n.sender.options, ping)
	if openErr != nil {
		return openErr
	}
	sock.cancel()
	return err
}
