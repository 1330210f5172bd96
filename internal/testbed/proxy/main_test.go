package proxy_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"runtime/pprof"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/redis/go-redis/v9/maintnotifications"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// TestMain fails the run if a proxy goroutine has leaked.
func TestMain(m *testing.M) {
	logging.Disable() // go-redis would log every refused dial
	code := m.Run()
	var stacks bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1)
	if bytes.Contains(stacks.Bytes(), []byte("internal/testbed/proxy.(")) {
		fmt.Printf("left behind:\n%s", stacks.String())
		code = 1
	}
	os.Exit(code)
}

const (
	hangGuard = time.Minute            // limits the wait for an expected event
	quiet     = 50 * time.Millisecond  // how long to check that nothing happens
	late      = 400 * time.Millisecond // the delay of late deliveries
)

// start returns a server and a proxy in front of it.
func start(t *testing.T, args ...string) (*process.Server, *proxy.Proxy) {
	t.Helper()
	t.Parallel()
	args = append(args, "--hz", "100") // makes the server notice SIGTERM sooner
	server := process.Nodes(t, 1, process.Config{Args: args})[0]
	return server, startProxy(t, server.Addr())
}

func startProxy(t testing.TB, addr string) *proxy.Proxy {
	t.Helper()
	p, err := proxy.Start(addr, 1)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Close()) })
	return p
}

// options returns go-redis options with retries disabled.
func options(addr string) *redis.Options {
	return &redis.Options{
		Addr: addr, MaxRetries: -1, DialerRetries: 1, DisableIdentity: true,
		ContextTimeoutEnabled: true, DialTimeout: hangGuard, ReadTimeout: hangGuard, WriteTimeout: hangGuard,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
}

func connect(t testing.TB, o *redis.Options) *redis.Client {
	client := redis.NewClient(o)
	t.Cleanup(func() { require.NoError(t, client.Close()) })
	return client
}

// A wire is a raw client connection with assertions on the bytes that it receives.
type wire struct {
	t *testing.T
	net.Conn
	r *bufio.Reader
}

func dial(t *testing.T, p *proxy.Proxy) *wire {
	t.Helper()
	conn, err := dialProxy(t.Context(), p)
	require.NoError(t, err)
	return newWire(t, conn)
}

func newWire(t *testing.T, conn net.Conn) *wire {
	t.Cleanup(func() { _ = conn.Close() }) // a test may have closed it
	return &wire{t: t, Conn: conn, r: bufio.NewReader(conn)}
}

// send sends commands in RESP. Each command is split into arguments at spaces.
func (w *wire) send(commands ...string) {
	w.t.Helper()
	_, err := io.WriteString(w, encode(commands...))
	require.NoError(w.t, err)
}

func encode(commands ...string) string {
	var b strings.Builder
	for _, command := range commands {
		words := strings.Split(command, " ")
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	return b.String()
}

// expect asserts that the next bytes are want, in which "\n" stands for "\r\n".
func (w *wire) expect(want string) {
	w.t.Helper()
	want = strings.ReplaceAll(want, "\n", "\r\n")
	require.NoError(w.t, w.SetReadDeadline(time.Now().Add(hangGuard)))
	got := make([]byte, len(want))
	n, err := io.ReadFull(w.r, got)
	require.Equal(w.t, want, string(got[:n]), "%v", err)
}

// silent asserts that no data arrives for a short time.
func (w *wire) silent() {
	w.t.Helper()
	require.NoError(w.t, w.SetReadDeadline(time.Now().Add(quiet)))
	b, err := w.r.Peek(1)
	require.ErrorIs(w.t, err, os.ErrDeadlineExceeded, "got %q", b)
}

// eof asserts that the next read returns io.EOF.
func (w *wire) eof() {
	w.t.Helper()
	require.NoError(w.t, w.SetReadDeadline(time.Now().Add(hangGuard)))
	_, err := w.r.ReadByte()
	require.Equal(w.t, io.EOF, err)
}

// reset asserts that the next read fails with a connection reset.
func (w *wire) reset() {
	w.t.Helper()
	require.NoError(w.t, w.SetReadDeadline(time.Now().Add(hangGuard)))
	_, err := w.r.ReadByte()
	require.ErrorIs(w.t, err, syscall.ECONNRESET)
}

// eventually repeats a command directly on the server until the reply is want.
func eventually(t *testing.T, want any, server backend, command ...string) {
	t.Helper()
	var reply any
	var err error
	require.Eventually(t, func() bool {
		reply, err = server.Do(command...)
		return err == nil && reply == want
	}, hangGuard, time.Millisecond, "%v: %v %v", command, reply, err)
}

// requireReply sends a command directly to the server and asserts that the reply is want.
func requireReply(t *testing.T, want any, server backend, command ...string) {
	t.Helper()
	reply, err := server.Do(command...)
	require.NoError(t, err)
	require.Equal(t, want, reply)
}

// requireCounts asserts that faults of this kind acted n times, and that no other kind acted.
func requireCounts(t *testing.T, p *proxy.Proxy, kind proxy.Kind, n int) {
	t.Helper()
	require.Equal(t, map[proxy.Kind]int{kind: n}, p.Counts())
}

// timed calls f and returns how long it took. It fails the test if that exceeds hangGuard.
func timed(t *testing.T, f func()) time.Duration {
	t.Helper()
	began := time.Now()
	f()
	took := time.Since(began)
	require.LessOrEqual(t, took, hangGuard)
	return took
}
