package redis_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/auth"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// A credentialStream is an auth.StreamingCredentialsProvider that manages its own ACL users.
// After a rotation to a new user, CLIENT LIST shows which credentials a connection has.
type credentialStream struct {
	masters []master

	mu        sync.Mutex
	current   auth.Credentials                 // guarded by mu
	listeners map[int]auth.CredentialsListener // by subscription; guarded by mu
	issued    int                              // subscriptions so far; guarded by mu
}

func (s *credentialStream) Subscribe(listener auth.CredentialsListener) (auth.Credentials, auth.UnsubscribeFunc, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.issued++
	id := s.issued
	s.listeners[id] = listener
	return s.current, func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.listeners, id)
		return nil
	}, nil
}

func (s *credentialStream) subscribers() []auth.CredentialsListener {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.listeners))
}

// rotate publishes new credentials and then revokes the user's other passwords.
func (s *credentialStream) rotate(user, password string) {
	s.onServers("ACL", "SETUSER", user, "on", ">"+password, "~*", "&*", "+@all")
	next := auth.NewBasicCredentials(user, password)
	s.mu.Lock()
	s.current = next
	s.mu.Unlock()
	for _, listener := range s.subscribers() {
		listener.OnNext(next)
	}
	s.onServers("ACL", "SETUSER", user, "resetpass", ">"+password)
}

func (s *credentialStream) onServers(args ...any) {
	for _, m := range s.masters {
		m.Do(args...)
	}
}

// loggedIn returns the number of servers that have a connection of the user.
func (s *credentialStream) loggedIn(user string) (n int) {
	for _, m := range s.masters {
		if strings.Contains(m.Do("CLIENT", "LIST").(string), " user="+user+" ") {
			n++
		}
	}
	return n
}

// onStreamingCredentials runs test with a client that is logged in as "first", and then
// checks that Close cancels every subscription.
func onStreamingCredentials(t *testing.T, test func(*testing.T, *redlock.Client, *credentialStream)) {
	t.Parallel()
	for _, protocol := range []int{2, 3} {
		functional.subtest(t, fmt.Sprint("RESP", protocol), func(t *testing.T, l layer) {
			s := &credentialStream{masters: l.start(t, 3), listeners: map[int]auth.CredentialsListener{}}
			s.rotate("first", "old")
			nodes := options(s.masters)
			for _, o := range nodes {
				o.Protocol, o.StreamingCredentialsProvider = protocol, s
			}
			client := newClient(t, nodes, patient())
			warm(t, client, "", s.masters...)
			require.Equal(t, 3, s.loggedIn("first"))
			require.NotEmpty(t, s.subscribers())
			test(t, client, s)
			client.Close() // returns ErrClosed if test has already closed the client
			eventually(t, bound, "every subscription is cancelled", func() bool { return len(s.subscribers()) == 0 })
		})
	}
}

func TestStreamingCredentialsRotateWithoutAFailedCall(t *testing.T) {
	onStreamingCredentials(t, func(t *testing.T, client *redlock.Client, s *credentialStream) {
		lock := acquire(t, client, "held", time.Hour)
		s.rotate("second", "new")
		eventually(t, bound, "every connection uses the new credentials", func() bool {
			concurrently(8, func(i int) { assert.NoError(t, acquireAndRelease(t.Context(), client, i)) })
			return s.loggedIn("first") == 0 && s.loggedIn("second") == 3
		})
		s.onServers("ACL", "DELUSER", "first")
		require.NoError(t, lock.Extend(t.Context(), time.Hour))
		require.NoError(t, lock.Release(t.Context()))
	})
}

func TestStreamingCredentialsReconnectWithTheNewPassword(t *testing.T) {
	onStreamingCredentials(t, func(t *testing.T, client *redlock.Client, s *credentialStream) {
		for _, password := range []string{"new", "newer"} {
			s.rotate("first", password)
			s.onServers("CLIENT", "KILL", "USER", "first")
			reach(t, client, "", s.masters...)
			require.Equal(t, 3, s.loggedIn("first"))
		}
	})
}

// holdOnEveryNode acquires "job" and waits until every node has the key. A waiter could otherwise
// take the last node first, and would never stay in the queue of a node that lacks the key.
func holdOnEveryNode(t *testing.T, masters []master) *redlock.Lock {
	lock := acquire(t, connected(t, masters, patient()), "job", time.Hour)
	eventually(t, bound, "every node has the key", func() bool { return holders(masters, lock) == len(masters) })
	return lock
}

// startWaiter returns once the client is queued for "job". The channel receives Acquire's result.
func startWaiter(t *testing.T, client *redlock.Client, masters []master) <-chan error {
	done := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), 3*bound)
		defer cancel()
		_, err := client.Acquire(ctx, "job", time.Minute)
		done <- err
	}()
	eventually(t, bound, "the waiter is queued", func() bool {
		return slices.ContainsFunc(masters, func(m master) bool { return len(line(m)) > 0 })
	})
	return done
}

func TestStreamingCredentialsRotateForAQueuedWaiter(t *testing.T) {
	onStreamingCredentials(t, func(t *testing.T, client *redlock.Client, s *credentialStream) {
		lock := holdOnEveryNode(t, s.masters)
		done := startWaiter(t, client, s.masters)
		s.rotate("second", "new")
		s.onServers("ACL", "DELUSER", "first") // also closes the user's connections
		eventually(t, bound, "the waiter subscribes with the new credentials", func() bool {
			return slices.ContainsFunc(s.masters, func(m master) bool {
				return strings.Contains(m.Do("CLIENT", "LIST", "TYPE", "pubsub").(string), " user=second ")
			})
		})
		require.NoError(t, lock.Release(t.Context()))
		require.NoError(t, <-done)
	})
}

func TestStreamingCredentialsOfAQueuedWaiterAreCancelledByClose(t *testing.T) {
	onStreamingCredentials(t, func(t *testing.T, client *redlock.Client, s *credentialStream) {
		holdOnEveryNode(t, s.masters)
		done := startWaiter(t, client, s.masters)
		require.NoError(t, client.Close())
		require.ErrorIs(t, <-done, redlock.ErrClosed)
	})
}
