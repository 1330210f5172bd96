package tests

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"math"
	"net"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlocktest"
)

// For any URL, Open returns a client or an error, and neither reveals the password.
func FuzzOpenKeepsPasswords(f *testing.F) {
	for _, s := range [][2]string{
		{"redis://user:", "@host:6379/0"}, {"redis://:", "@host:6379/zero"}, {"rediss://u:", "@host:port"},
		{"unix://u:", "@/tmp/redis.sock?db=x"}, {"http://u:", "@host"}, {"redis://u:", "/@host:1"},
		{"redis://u:", "#@host"}, {"redis://", "#@000000"}, {"redis://u:", "?x=1@host:2"}, {"://", ""}, {"redis://u:%", "@h"},
		{"redis://host/", "?bogus=1"}, {"redis://[", "]:6379"}, {"redis://h:6379/0?dial_timeout=", ""},
	} {
		f.Add(s[0], s[1])
	}
	const secret = "hunter2-is-a-secret"
	f.Fuzz(func(t *testing.T, before, after string) {
		client, err := redlock.Open([]string{before + secret + after}, nil)
		if err != nil {
			require.ErrorIs(t, err, redlock.ErrInvalid)
			require.NotContains(t, err.Error(), secret)
			return
		}
		defer client.Close()
		_, authority, found := strings.Cut(before, "://")
		rest, _, _ := strings.Cut(after, "://") // a later @ belongs to the next URL of a list
		if !found || strings.ContainsAny(authority, "@/") || !strings.Contains(rest, "@") {
			return // the secret is part of the host or path, not a password
		}
		require.NotContains(t, client.String(), secret)
	})
}

// Any combination of options either fails with ErrInvalid or gives a working client.
func FuzzOptionsAreRefusedOrWork(f *testing.F) {
	f.Add(int64(0), int64(0), 0.0, int64(0), int64(0), int64(0), int64(0), 0, "", int64(30_000_000_000))
	f.Add(int64(-1), int64(1), math.NaN(), int64(-1), int64(1), int64(2), int64(1), -1, "\x00", int64(1))
	f.Add(int64(math.MaxInt64), int64(math.MaxInt64), 0.999, int64(math.MaxInt64), int64(math.MaxInt64), int64(math.MaxInt64), int64(math.MaxInt64), math.MaxInt, "o", int64(math.MaxInt64))
	f.Fuzz(func(t *testing.T, server, conn int64, factor float64, fixed, margin, retryMin, retryMax int64, attempts int, owner string, ttl int64) {
		synctest.Test(t, func(t *testing.T) {
			opts := &redlock.Options{
				NodeTimeout: time.Duration(server), ConnectTimeout: time.Duration(conn),
				Drift:      &redlock.Drift{Factor: factor, Fixed: time.Duration(fixed)},
				StopMargin: time.Duration(margin), RetryMin: time.Duration(retryMin), RetryMax: time.Duration(retryMax),
				Attempts: attempts, Owner: owner,
			}
			nodes := redlocktest.Nodes(3)
			client, err := redlock.NewFrom([]node.Node{nodes[0], nodes[1], nodes[2]}, opts)
			if invalid := opts.Validate(); invalid != nil {
				require.ErrorIs(t, invalid, redlock.ErrInvalid)
				require.ErrorIs(t, err, redlock.ErrInvalid)
				return
			}
			require.NoError(t, err)
			defer client.Close()
			lock, err := client.TryAcquire(context.Background(), "job", time.Duration(ttl))
			if err != nil {
				require.True(t, errors.Is(err, redlock.ErrInvalid) || errors.Is(err, redlock.ErrNoQuorum), "%v", err)
				require.Zero(t, keys(nodes))
				return
			}
			require.Positive(t, lock.Remaining())
			require.LessOrEqual(t, lock.Remaining(), time.Duration(ttl))
			require.NoError(t, lock.Release(context.Background()))
			require.Zero(t, keys(nodes))
		})
	})
}

// Any name is either refused or used unchanged as the key, after the prefix.
func FuzzNamesAreKeysByteForByte(f *testing.F) {
	for _, name := range []string{"", "a", "\x00\xff", "{tag} x\r\n", "a (waiting)", strings.Repeat("n", 1024), strings.Repeat("n", 1025)} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(1)
			client := redlocktest.NewClient(t, nodes, &redlock.Options{KeyPrefix: "p:"})
			lock, err := client.TryAcquire(context.Background(), name, time.Minute)
			if len(name) < 1 || len(name) > redlock.MaxName || strings.HasSuffix(name, node.QueueSuffix) {
				require.ErrorIs(t, err, redlock.ErrInvalid)
				require.Less(t, len(err.Error()), 200)
				require.Zero(t, nodes[0].Count(node.OpAcquire))
				return
			}
			require.NoError(t, err)
			require.Equal(t, name, lock.Name())
			value, _, ok := nodes[0].Get("p:" + name)
			require.True(t, ok)
			require.True(t, strings.HasPrefix(value, lock.Token()+"/"))
			require.NoError(t, lock.Release(context.Background()))
		})
	})
}

// For any reply from the server, a request gets exactly one answer, which is VoteYes only if the
// reply means success.
func FuzzReplies(f *testing.F) {
	for _, reply := range []string{
		"+OK\r\n", ":1\r\n", ":0\r\n", "$-1\r\n", "_\r\n", "$2\r\nOK\r\n", "-ERR no\r\n", "-NOSCRIPT no\r\n", "-READONLY no\r\n",
		"*1\r\n:1\r\n", "*-1\r\n", "#t\r\n", ",1.5\r\n", "(1\r\n", "%1\r\n+a\r\n:1\r\n", ">1\r\n+invalidate\r\n", "$99999999\r\nx", "?", "",
		"+OK\r\n+OK\r\n", "$5\r\na/b/c\r\n", "$2\r\nOK00", "*999999\r\n", ":99999999999999999999\r\n",
	} {
		for op := byte(1); op <= 4; op++ {
			f.Add([]byte(reply), op)
		}
	}
	f.Fuzz(func(t *testing.T, reply []byte, op byte) {
		synctest.Test(t, func(t *testing.T) {
			if line, _, _ := bytes.Cut(reply, []byte("\r\n")); len(line) > len("$99999999") && bytes.ContainsAny(line[:1], "$*%~>=!|") {
				t.Skip("go-redis allocates whatever a length claims")
			}
			server := redisnodetest.NewWith(&redis.Options{
				Addr:   "127.0.0.1:1",
				Dialer: func(context.Context, string, string) (net.Conn, error) { return replier(reply), nil },
			}, redisnode.Settings{ConnectTimeout: time.Second})
			defer server.Close()
			require.NoError(t, server.Connect(context.Background()))
			answers := make(chan node.Answer, 2)
			c := &node.Command{Op: node.Op(op%4 + 1), Key: "k", Value: "v", TTL: time.Minute}
			server.Send(node.NewRequest(c, 20*time.Millisecond, func(a node.Answer) { answers <- a }))
			select {
			case a := <-answers:
				yes := saysOK(reply)
				if c.Op == node.OpExtend || c.Op == node.OpRelease {
					yes = saysOne(reply)
				}
				if a.Vote == node.VoteYes {
					require.True(t, yes, "%q to %v", reply, c.Op)
				}
				require.Equal(t, a.Vote >= node.VoteError, a.Err != nil, "%+v", a)
			case <-time.After(5 * time.Second):
				require.Fail(t, "no answer")
			}
			require.NoError(t, server.Close())
			require.Empty(t, answers)
		})
	})
}

// saysOK reports whether reply is OK. Like go-redis, it and saysOne accept any spelling of a number
// and do not check the terminator of a bulk string.
func saysOK(reply []byte) bool {
	line, rest, _ := bytes.Cut(reply, []byte("\r\n"))
	if n, err := strconv.Atoi(string(bytes.TrimPrefix(line, []byte("$")))); err == nil && line[0] == '$' {
		return n == 2 && bytes.HasPrefix(rest, []byte("OK"))
	}
	return string(line) == "+OK"
}

func saysOne(reply []byte) bool {
	line, _, _ := bytes.Cut(reply, []byte("\r\n"))
	n, err := strconv.Atoi(string(bytes.TrimPrefix(line, []byte(":"))))
	return err == nil && n == 1 && line[0] == ':'
}

// replier returns a connection to a fake server that completes the handshake, and then answers
// every command with reply.
func replier(reply []byte) net.Conn {
	client, server := net.Pipe()
	answers := make(chan []byte, 100) // net.Pipe has no buffer, and the client writes before it reads
	go func() {
		defer server.Close()
		for answer := range answers {
			if _, err := server.Write(answer); err != nil {
				return
			}
		}
	}()
	go func() {
		defer close(answers)
		r := bufio.NewReader(server)
		for {
			args, err := readCommand(r)
			if err != nil {
				return
			}
			answer := reply
			switch strings.ToLower(args[0]) {
			case "hello":
				answer = []byte("*2\r\n$5\r\nproto\r\n:2\r\n")
			case "script":
				answer = []byte("$40\r\n" + strings.Repeat("0", 40) + "\r\n")
			}
			answers <- answer
		}
	}()
	return client
}

func readCommand(r *bufio.Reader) ([]string, error) {
	n, err := readLength(r)
	if err != nil {
		return nil, err
	}
	args := make([]string, n)
	for i := range args {
		size, err := readLength(r)
		if err != nil {
			return nil, err
		}
		buf := make([]byte, size+2)
		for read := 0; read < len(buf); {
			m, err := r.Read(buf[read:])
			if err != nil {
				return nil, err
			}
			read += m
		}
		args[i] = string(buf[:size])
	}
	return args, nil
}

func readLength(r *bufio.Reader) (int, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(line[1:]))
}
