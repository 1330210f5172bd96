package redis_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// These tests check which errors are permanent and end Acquire, and which errors are retried.

// saying starts a fake server that answers each command with reply(command), where command is the
// name in upper case. If reply returns "", the server answers like a healthy, empty Redis.
func saying(t *testing.T, reply func(command string) string) *redis.Options {
	t.Helper()
	return &redis.Options{Addr: accepting(t, func(c net.Conn) { say(c, reply) })}
}

// say answers the commands of one connection.
func say(c net.Conn, reply func(command string) string) {
	// Buffer a whole batch, because a net.Pipe deadlocks if both sides write at once.
	r := bufio.NewReaderSize(c, 1<<15)
	for {
		args, err := readCommand(r)
		if err != nil {
			return
		}
		command := strings.ToUpper(args[0])
		said := reply(command)
		switch {
		case said != "":
		case command == "HELLO":
			said = "-ERR unknown command 'HELLO'"
		case command == "SCRIPT":
			said = "$40\r\n" + strings.Repeat("5", 40)
		case command == "EVALSHA", command == "EVAL":
			said = "$-1"
		default:
			said = "+OK"
		}
		if _, err := io.WriteString(c, said+"\r\n"); err != nil {
			return
		}
	}
}

// readCommand reads an array of bulk strings.
func readCommand(r *bufio.Reader) (args []string, err error) {
	number := func(kind string) (int, error) {
		line, err := r.ReadString('\n')
		if err != nil {
			return 0, err
		}
		return strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(line), kind))
	}
	n, err := number("*")
	for i := 0; i < n && err == nil; i++ {
		var length int
		if length, err = number("$"); err == nil {
			buf := make([]byte, length+2)
			_, err = io.ReadFull(r, buf)
			args = append(args, string(buf[:length]))
		}
	}
	return args, err
}

// An errorCase is an error that a node returns when a client tries to acquire the lock "job".
type errorCase struct {
	name string
	node func(t *testing.T) *redis.Options // returns a new node that has this error
	says string                            // expected text in the error
	ends bool                              // the error is permanent, so Acquire returns it
}

// started returns a function that starts redis-server with args, and then runs the optional setup
// function on it.
func started(do func(m master), args ...string) func(t *testing.T) *redis.Options {
	return func(t *testing.T) *redis.Options {
		m := startServers(t, 1, process.Config{Args: args})[0]
		if do != nil {
			do(m)
		}
		return m.Options()
	}
}

// scripted returns a fake node that answers command with reply, and other commands normally. If
// command is EVALSHA, SET reports the key as taken, so that the client has to run a script.
func scripted(command, reply string) func(t *testing.T) *redis.Options {
	return func(t *testing.T) *redis.Options {
		return saying(t, func(c string) string {
			switch {
			case c == command:
				return reply
			case c == "SET" && command == "EVALSHA":
				return "$-1"
			}
			return ""
		})
	}
}

// greeting returns a fake node that sends reply on every new connection and then closes it.
func greeting(reply string) func(t *testing.T) *redis.Options {
	return func(t *testing.T) *redis.Options {
		return &redis.Options{Addr: accepting(t, func(c net.Conn) { _, _ = io.WriteString(c, reply+"\r\n") })}
	}
}

// with returns a node whose options are modified by change.
func with(node func(t *testing.T) *redis.Options, change func(o *redis.Options)) func(t *testing.T) *redis.Options {
	return func(t *testing.T) *redis.Options {
		o := node(t)
		change(o)
		return o
	}
}

func onSecurePort(change func(o *redis.Options)) func(t *testing.T) *redis.Options {
	return with(func(t *testing.T) *redis.Options { _, o := onTLS(t); return o }, change)
}

func errorCases() []errorCase {
	acl := func(rule string) func(m master) {
		return func(m master) { m.Do("ACL", "SETUSER", "default", rule) }
	}
	return []errorCase{
		{"no right to SET", started(acl("-set")), "NOPERM", true},
		{"no right to the key", started(func(m master) { m.Do("ACL", "SETUSER", "default", "resetkeys", "~theirs:*") }), "NOPERM", true},
		{"no SET", started(nil, "--rename-command", "SET", ""), "unknown command", true},
		{"another type", started(func(m master) { m.Do("RPUSH", "job", "x") }), "WRONGTYPE", true},
		{"wrong password", with(started(nil, "--requirepass", "another"), func(o *redis.Options) { o.Password = "nonsense" }), "WRONGPASS", true},
		{"no such user", with(started(nil), func(o *redis.Options) { o.Username, o.Password = "nobody", "x" }), "WRONGPASS", true},
		{"no password", started(nil, "--requirepass", "another"), "NOAUTH", true},
		{"a database out of range", with(started(nil), func(o *redis.Options) { o.DB = 20 }), "DB index is out of range", true},
		{"a database of a cluster", func(t *testing.T) *redis.Options {
			// The default bus port is the server's port plus 10,000, which may be out of range.
			o := started(nil, "--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(sparePort(t)))(t)
			o.DB = 1
			return o
		}, "SELECT is not allowed in cluster mode", true},
		{"TLS addressed in clear", onSecurePort(func(o *redis.Options) { o.TLSConfig = nil }), "speaks TLS", true},
		{"clear addressed with TLS", with(started(nil), func(o *redis.Options) { o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12} }), "does not speak TLS", true},
		{"unknown authority", onSecurePort(func(o *redis.Options) { o.TLSConfig.RootCAs = x509.NewCertPool() }), "certificate", true},
		{"certificate of another name", onSecurePort(func(o *redis.Options) { o.TLSConfig.ServerName = "redis.example" }), "certificate", true},
		{"expired certificate", onSecurePort(func(o *redis.Options) {
			o.TLSConfig.Time = func() time.Time { return time.Now().AddDate(1, 0, 0) }
		}), "certificate", true},
		{"too old for the server", onSecurePort(func(o *redis.Options) {
			o.TLSConfig.MinVersion, o.TLSConfig.MaxVersion = tls.VersionTLS10, tls.VersionTLS10
		}), "tls", true},
		// These replies are scripted, because a local redis-server does not send them, or only some
		// versions do.
		{"protected mode", greeting("-DENIED Redis is running in protected mode because protected mode is enabled"), "DENIED", true},
		{"protected mode, said at the first command", scripted("SET", "-DENIED Redis is running in protected mode"), "DENIED", true},
		{"another part of a cluster", scripted("SET", "-MOVED 3999 127.0.0.1:6381"), "MOVED", true},
		{"no right in a script, Redis 6", scripted("EVALSHA", "-ERR Error running script (call to f_5555): @user_script:1: @user_script: 1: -NOPERM this user has no permissions to run the 'get' command or its subcommand"), "NOPERM", true},
		{"another type in a script, Redis 6", scripted("EVALSHA", "-ERR Error running script (call to f_5555): @user_script:1: WRONGTYPE Operation against a key holding the wrong kind of value"), "WRONGTYPE", true},
		{"no right in a script, Redis 7.2", scripted("EVALSHA", "-ERR ACL failure in script: User locker has no permissions to run the 'get' command"), "ACL failure", true},
		{"no right in a script, Redis 7.0", scripted("EVALSHA", "-ERR The user executing the script can't run this command or subcommand script: 5555, on @user_script:1."), "can't run this command", true},

		{"loading", scripted("SET", "-LOADING Redis is loading the dataset in memory"), "LOADING", false},
		{"full", started(func(m master) { m.Do("CONFIG", "SET", "maxmemory", 1) }), "OOM", false},
		{"replica", started(func(m master) { m.Do("REPLICAOF", "127.0.0.1", "1") }), "READONLY", false},
		{"cannot save", scripted("SET", "-MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk"), "MISCONF", false},
		{"busy", scripted("SET", "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."), "BUSY", false},
		{"part of a cluster that is down", scripted("SET", "-CLUSTERDOWN The cluster is down"), "CLUSTERDOWN", false},
		{"no replicas", scripted("SET", "-NOREPLICAS Not enough good replicas to write."), "NOREPLICAS", false},
		{"no room for connections", greeting("-ERR max number of clients reached"), "max number of clients", false},
		{"an error that nobody knows", scripted("SET", "-ERR something else"), "something else", false},
		{"a script that failed, Redis 6", scripted("EVALSHA", "-ERR Error running script (call to f_5555): @user_script:1: -OOM command not allowed when used memory > 'maxmemory'."), "OOM", false},
		{"refused", func(t *testing.T) *redis.Options {
			return &redis.Options{Addr: fmt.Sprint("127.0.0.1:", sparePort(t))}
		}, "refused", false},
	}
}

func TestOnlyPermanentErrorsEndTheWait(t *testing.T) {
	t.Parallel()
	onLayers(t, testErrorsThatEndTheWait, functional)
}

func TestSoakOnlyPermanentErrorsEndTheWait(t *testing.T) {
	soak.Only(t)
	onLayers(t, testErrorsThatEndTheWait, realTime)
}

func testErrorsThatEndTheWait(t *testing.T, l layer) {
	for _, c := range errorCases() {
		l.subtest(t, c.name, func(t *testing.T, l layer) {
			opts := l.quick()
			opts.ConnectTimeout = l.timeout(3 * time.Second) // includes the probes for TLS
			ctx, cancel := context.WithTimeout(context.Background(), bound)
			defer cancel()
			// Cancel once Acquire has shown that it keeps retrying after the error.
			var failures atomic.Int32
			opts.Trace = &redlock.Trace{Attempt: func(_ context.Context, i redlock.AttemptInfo) {
				if i.Try == 1 && strings.Contains(fmt.Sprint(i.Err), c.says) && failures.Add(1) == 4 {
					cancel()
				}
			}}
			client := newClient(t, []*redis.Options{c.node(t)}, opts)
			var err error
			l.within(opts.ConnectTimeout+2*nodeTimeout, "to say so", func() {
				_, err = client.Acquire(ctx, "job", time.Minute)
			})
			require.ErrorContains(t, err, c.says)
			if c.ends {
				require.NotErrorIs(t, err, redlock.ErrHeld)
				require.ErrorIs(t, err, redlock.ErrNoQuorum)
				require.NoError(t, ctx.Err(), "it waits for nothing")
			} else {
				require.ErrorIs(t, err, context.Canceled, "it may pass")
			}
		})
	}
}

// With a credentials provider, a refused login is transient, because the next connection asks the
// provider again.
func TestARotatedPasswordIsAskedForAgain(t *testing.T) {
	t.Parallel()
	process.Need(t)
	const rotated = 300 * time.Millisecond // the delay until the provider returns the new password
	providers := map[string]func(o *redis.Options, password func() string){
		"provider": func(o *redis.Options, password func() string) {
			o.CredentialsProvider = func() (string, string) { return "default", password() }
		},
		"provider with context": func(o *redis.Options, password func() string) {
			o.CredentialsProviderContext = func(context.Context) (string, string, error) { return "default", password(), nil }
		},
	}
	for name, provide := range providers {
		for _, warmed := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, connected before: %v", name, warmed), func(t *testing.T) {
				t.Parallel()
				masters := startServers(t, 3, process.Config{Args: []string{"--user", "admin", "on", ">admin", "~*", "+@all"}})
				var current atomic.Pointer[string]
				old, fresh := "old", "new"
				current.Store(&old)
				change := func(password string) {
					for _, m := range masters {
						c := direct(&redis.Options{Addr: m.String(), Username: "admin", Password: "admin"})
						require.NoError(t, c.Do(context.Background(), "ACL", "SETUSER", "default", "on", "resetpass", ">"+password).Err())
						require.NoError(t, c.ClientKillByFilter(context.Background(), "USER", "default").Err())
						c.Close()
					}
				}
				change(old)
				opts := options(masters)
				for _, o := range opts {
					provide(o, func() string { return *current.Load() })
				}
				client := newClient(t, opts, patient())
				if warmed {
					lock := acquire(t, client, "before", time.Minute)
					require.NoError(t, lock.Release(context.Background()))
				}
				change(fresh)
				var learned sync.WaitGroup
				defer learned.Wait()
				learned.Go(func() {
					time.Sleep(rotated)
					current.Store(&fresh)
				})
				ctx, cancel := context.WithTimeout(context.Background(), bound)
				defer cancel()
				lock, err := client.Acquire(ctx, "job", time.Minute)
				require.NoError(t, err)
				require.NoError(t, lock.Release(context.Background()))
			})
		}
	}
}

// A connection that was logged out must be replaced by a connection that logs in with the
// provider's current credentials.
func TestAConnectionThatWasLoggedOutIsReplaced(t *testing.T) {
	t.Parallel()
	var out atomic.Bool
	var providerCalls, logins atomic.Int32
	nodes := make([]*redis.Options, 3)
	for i := range nodes {
		nodes[i] = saying(t, func(command string) string {
			switch {
			case command == "AUTH":
				out.Store(false)
				logins.Add(1)
				return "+OK"
			case out.Load() && command == "SET":
				return "-NOAUTH Authentication required."
			}
			return ""
		})
		nodes[i].CredentialsProvider = func() (string, string) { providerCalls.Add(1); return "", "sesame" }
	}
	client := newClient(t, nodes, patient())
	_, err := client.TryAcquire(context.Background(), "job", time.Minute)
	require.NoError(t, err)
	eventually(t, bound, "all are connected", func() bool { return logins.Load() >= 3 })
	before := providerCalls.Load()
	out.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), bound)
	defer cancel()
	_, err = client.Acquire(ctx, "other", time.Minute)
	require.NoError(t, err)
	assert.Greater(t, providerCalls.Load(), before, "the provider is asked again")
}
