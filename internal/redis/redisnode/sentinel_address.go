package redisnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/nodelist"
)

// groupName returns the name of a Sentinel group's node. It does not depend on the order of the
// Sentinels, or on which server is the master.
func groupName(a nodelist.Address) string { return ClusterName(a.Seeds) + "/" + a.MasterName }

// GroupLocation returns the result of [Node.Location] for the Sentinel group at a.
func GroupLocation(a nodelist.Address) string { return withDatabase(groupName(a), a.DB) }

// newGroup returns a node for the Sentinel group at a. The node owns its failover client.
func newGroup(a nodelist.Address, s Settings) *Node {
	opt, stop := FollowSentinels(a, s.TCPKeepAlive)
	s.Name = groupName(a)
	n := New(opt, s)
	context.AfterFunc(n.sender.closeCtx, stop) // stop may wait for a lookup, and Close must not
	return n
}

// FollowSentinels returns options whose Dialer connects to the current master of the group at a,
// like those of a failover client. It does no I/O. Call stop to disconnect from the Sentinels.
func FollowSentinels(a nodelist.Address, keepAlive time.Duration) (opt *redis.Options, stop func()) {
	failover := redis.NewFailoverClient(failoverOptions(a, keepAlive))

	master := *a.Options
	master.Addr = sentinelAddr
	master.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := failover.Options().Dialer(ctx, network, addr)
		return conn, explainLookup(err)
	}
	return &master, func() { _ = failover.Close() } // it only closes sockets
}

// AskSentinel returns the address of the master that the Sentinel at addr names for the group at a.
func AskSentinel(ctx context.Context, a nodelist.Address, addr string) (master string, err error) {
	opt := failoverOptions(a, DefaultKeepAlive)
	sentinel := redis.NewSentinelClient(&redis.Options{
		Addr: addr, Dialer: opt.Dialer, OnConnect: opt.OnConnect,
		DialTimeout: opt.DialTimeout, ReadTimeout: opt.ReadTimeout,
		DialerRetries: opt.DialerRetries, MaxRetries: opt.MaxRetries, DisableIdentity: true,
	})
	defer sentinel.Close()

	hostAndPort, err := sentinel.GetMasterAddrByName(ctx, a.MasterName).Result()
	switch {
	case err != nil:
		return "", sentinelError(err)
	case len(hostAndPort) != 2:
		return "", errBadReply
	default:
		return net.JoinHostPort(hostAndPort[0], hostAndPort[1]), nil
	}
}

// failoverOptions returns the options of a client that only looks up and dials the master of a.
func failoverOptions(a nodelist.Address, keepAlive time.Duration) *redis.FailoverOptions {
	sentinels := a.SentinelOptions
	s := Settings{ConnectTimeout: sentinels.DialTimeout, TCPKeepAlive: keepAlive}

	return &redis.FailoverOptions{
		MasterName:    a.MasterName,
		SentinelAddrs: a.Seeds,

		// With TLSConfig, go-redis would check every certificate against the first Sentinel's name.
		Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, s.ConnectTimeout)
			defer cancel()
			return dialer(a.Server(addr), s)(ctx, network, addr)
		},
		OnConnect: func(ctx context.Context, conn *redis.Conn) error { return logInToSentinel(ctx, conn, sentinels) },

		DialTimeout:     sentinels.DialTimeout,
		ReadTimeout:     sentinels.ReadTimeout,
		DialerRetries:   1,
		MaxRetries:      -1,
		DisableIdentity: true,
		OTelRecorder:    noRecorder{},
	}
}

// logInToSentinel sends the current credentials, which FailoverOptions accepts only as constants. AUTH
// with a user name also succeeds if the Sentinel needs no password.
func logInToSentinel(ctx context.Context, conn *redis.Conn, opt *redis.Options) error {
	user, password := opt.Username, opt.Password
	if opt.CredentialsProvider != nil {
		user, password = opt.CredentialsProvider()
	}
	if password == "" && !opt.AuthEmptyPassword {
		return nil
	}
	return WithoutArguments(conn.AuthACL(ctx, cmp.Or(user, "default"), password).Err())
}

// explainLookup rewrites the error that go-redis returns if no Sentinel has named a master. That error
// has a line for each Sentinel, and calls them unreachable even if they have replied. Any other error
// is returned unchanged, which refusingMaster relies on.
func explainLookup(err error) error {
	joined, ok := errors.Unwrap(err).(interface{ Unwrap() []error })
	if !ok {
		return err
	}

	var failures lookupError
	for _, failure := range joined.Unwrap() {
		failures = append(failures, sentinelError(failure))
	}
	return failures
}

// A lookupError holds the error of each Sentinel.
type lookupError []error

func (e lookupError) Unwrap() []error { return e }

func (e lookupError) Error() string {
	texts := make([]string, len(e))
	for i, err := range e {
		texts[i] = err.Error()
	}
	slices.Sort(texts)
	return "Sentinel: " + strings.Join(slices.Compact(texts), "; ")
}

// These errors are replies, so that they are not mistaken for a network failure.
const (
	errUnknownMaster replyError = "no master has this master_name"
	errNotASentinel  replyError = "the server is not a Sentinel, whose usual port is 26379"
)

// sentinelError names the likely cause of an error from SENTINEL GET-MASTER-ADDR-BY-NAME.
func sentinelError(err error) error {
	switch {
	case errors.Is(err, redis.Nil):
		return errUnknownMaster
	case hasReply(err, []string{unknownCommand}):
		return errNotASentinel
	case IsRefusedLogin(err):
		return fmt.Errorf("%w (Sentinels get the login before the @; the master's is username= and password=)", err)
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return fmt.Errorf("%w (for TLS, use rediss://)", err)
	default:
		return err
	}
}
