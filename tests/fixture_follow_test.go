package tests

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// The delays that FollowLeader documents.
const (
	followPoll     = 4800 * ms
	followHandover = 250 * ms
)

// unknownLeader is the result that a follower records for ErrNoQuorum.
const unknownLeader = "(unknown)"

// A follower receives the results of FollowLeader, which runs in the background.
type follower struct {
	t       *testing.T
	results chan string
}

func follow(t *testing.T, client *redlock.Client, call ...redlock.CallOption) follower {
	f := follower{t, make(chan string, 1000)}
	go func() {
		for owner, err := range client.FollowLeader(t.Context(), lockName, call...) {
			if errors.Is(err, redlock.ErrNoQuorum) {
				owner = unknownLeader
			} else if err != nil {
				owner = err.Error()
			}
			f.results <- owner
		}
	}()
	return f
}

// expect fails unless the next result is want and arrives in time.
func (f follower) expect(want string, within time.Duration) {
	f.t.Helper()
	select {
	case got := <-f.results:
		require.Equal(f.t, want, got)
	case <-time.After(within + instant):
		require.Failf(f.t, "no result", "want %q within %v", want, within)
	}
}

// expectNothing fails if a result arrives within d.
func (f follower) expectNothing(d time.Duration) {
	f.t.Helper()
	select {
	case got := <-f.results:
		require.Failf(f.t, "unexpected result", "%q", got)
	case <-time.After(d):
	}
}

// unevenClient returns a client whose writes to each server take the given time.
func unevenClient(t *testing.T, servers []*embedded.Node, owner string, delays ...time.Duration) *redlock.Client {
	nodes := make([]*redis.Options, len(servers))
	for i, server := range servers {
		nodes[i] = server.Options()
		nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := server.Dial(ctx)
			if err != nil {
				return nil, err
			}
			return delayedConn{conn, delays[i]}, nil
		}
	}
	client, err := redlock.New(nodes, &redlock.Options{Owner: owner})
	require.NoError(t, err)
	t.Cleanup(func() {
		_ = client.Close()
		time.Sleep(time.Second) // lets the delayed writes finish
	})
	return client
}

type delayedConn struct {
	net.Conn
	delay time.Duration
}

func (c delayedConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}
