//go:build unix

package redisnode

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2/proto"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/node"
)

// Tests with system sockets run in real time, with timeouts that never fire.
const never = time.Hour

const socketBuffer = 64 << 10

// longName does not fit in the socket buffers of the client and the server together.
var longName = strings.Repeat("x", 16*socketBuffer)

// A transport returns the two ends of a new connection.
type transport func(t *testing.T) (client, server net.Conn)

func overTCP(t *testing.T) (client, server net.Conn) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err = net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	server, err = l.Accept()
	require.NoError(t, err)
	require.NoError(t, client.(*net.TCPConn).SetWriteBuffer(socketBuffer))
	require.NoError(t, server.(*net.TCPConn).SetReadBuffer(socketBuffer))
	return client, server
}

func overTLS(t *testing.T) (client, server net.Conn) {
	certified := httptest.NewTLSServer(nil) // only lends its certificate
	certified.Close()
	client, server = overTCP(t)
	secureClient := tls.Client(client, &tls.Config{InsecureSkipVerify: true})
	secureServer := tls.Server(server, &tls.Config{Certificates: certified.TLS.Certificates})
	accepted := make(chan error, 1)
	go func() { accepted <- secureServer.Handshake() }()
	require.NoError(t, secureClient.Handshake())
	require.NoError(t, <-accepted)
	return secureClient, secureServer
}

// overWrapper returns the connection of a custom Dialer, which has all methods of a plain socket.
func overWrapper(t *testing.T) (client, server net.Conn) {
	client, server = overTCP(t)
	return struct{ *net.TCPConn }{client.(*net.TCPConn)}, server
}

// A bareConn is an established connection whose reader and writer run only if the test starts them.
type bareConn struct {
	*conn
	server   net.Conn // hangs unless the test reads from it
	received *bufio.Reader
}

func newBareConn(t *testing.T, over transport) *bareConn {
	client, server := over(t)
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }
	s := newSender(t.Context(), &redis.Options{Dialer: refuse}, Settings{NodeTimeout: never, TCPKeepAlive: never}, &patience{})
	c := newConn(s)
	c.socket = newSocket(t.Context(), client)
	s.conn = c
	c.markHeardLocked()
	// A write that blocks the test, or a command that never comes, ends with a failure.
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = server.Close() })
	t.Cleanup(func() {
		watchdog.Stop()
		_ = server.Close() // TLS reports that the client has closed first
		c.wakeWriter()     // the writer exits once the test's context has ended
	})
	return &bareConn{conn: c, server: server, received: bufio.NewReader(server)}
}

func (c *bareConn) acquire(key string) <-chan node.Answer {
	answer := make(chan node.Answer, 1)
	command := &node.Command{Op: node.OpAcquire, Key: key, Value: "ours", TTL: never}
	r := node.NewRequest(command, never, func(a node.Answer) { answer <- a })
	c.sender.send(newCall(r, time.Now()))
	return answer
}

// runWriterOnce lets the writer handle its pending wakeup.
func (c *bareConn) runWriterOnce(t *testing.T) {
	require.Len(t, c.wake, 1)
	close(c.wake)
	c.writeLoop()
	c.sender.mu.Lock()
	defer c.sender.mu.Unlock()
	c.wake = make(chan struct{}, 1)
}

// nextKey returns the key of the next command that the server receives.
func (c *bareConn) nextKey() (string, error) {
	encoded, err := proto.Read(c.received)
	if err != nil {
		return "", err
	}
	command, err := proto.ReadStrings(encoded)
	if err != nil {
		return "", err
	}
	return command[1], nil
}

func (c *bareConn) expect(t *testing.T, keys ...string) {
	t.Helper()
	for _, want := range keys {
		got, err := c.nextKey()
		require.NoError(t, err)
		require.True(t, got == want, "got %.20q, want %.20q", got, want) // Equal would print longName
	}
}

func TestASlowWriterWithAShortQueueShowsABusyProcess(t *testing.T) {
	for _, tc := range []struct {
		queued int
		took   time.Duration
		busy   bool
	}{
		{queued: 1, took: slowWriter, busy: false},
		{queued: 1, took: slowWriter + 1, busy: true},
		{queued: fewQueued, took: time.Second, busy: true},
		{queued: fewQueued + 1, took: time.Second, busy: false},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newConn(&sender{})
			for range tc.queued {
				c.sender.queue.push(call{})
			}
			c.wakeWriterTimedLocked()
			time.Sleep(tc.took)
			c.wakeWriterTimedLocked() // a later request does not restart the measurement
			c.detectBusyLocked(time.Now())
			assert.Equal(t, tc.busy, c.isBusyLocked(), "%+v", tc)
		})
	}
}

func TestARequestThatWaitsForTheServerDoesNotShowABusyProcess(t *testing.T) {
	c := newConn(&sender{})
	c.sender.queue.push(call{start: time.Now()})
	c.wakeWriterTimedLocked()
	c.detectBusyLocked(c.wokenAt)                 // the writer starts at once, but sends a PING first
	c.detectBusyLocked(time.Now().Add(time.Hour)) // the reply wakes it again
	assert.False(t, c.isBusyLocked())
}

func TestCallersWriteTheNextRequestsAfterTheWriterWasSlow(t *testing.T) {
	c := newBareConn(t, overTCP)
	c.acquire("slow")
	require.NotZero(t, c.wokenAt)
	c.wokenAt = c.wokenAt.Add(-time.Second)
	c.runWriterOnce(t)
	c.expect(t, "slow")

	for i := range busyFor {
		c.acquire(fmt.Sprint(i))
		require.Empty(t, c.wake)
		c.expect(t, fmt.Sprint(i))
	}

	c.acquire("later")
	require.Equal(t, 1, c.sender.queue.len())
	c.runWriterOnce(t)
	c.expect(t, "later")
}

func TestCallersDoNotWritePastTLSOrAWrapper(t *testing.T) {
	for _, over := range []transport{overTLS, overWrapper} {
		c := newBareConn(t, over)
		c.busyRequests = busyFor
		c.acquire("job")
		require.Equal(t, 1, c.sender.queue.len())
		c.runWriterOnce(t)
		c.expect(t, "job")
	}
}

func TestSendDoesNotBlockWhileTheServerHangs(t *testing.T) {
	for name, over := range map[string]transport{"TCP": overTCP, "TLS": overTLS, "wrapper": overWrapper} {
		t.Run(name, func(t *testing.T) {
			c := newBareConn(t, over)
			c.busyRequests = busyFor
			go c.writeLoop()
			keys := []string{"first", longName, "third", "fourth"}
			for _, key := range keys {
				c.acquire(key)
			}
			c.expect(t, keys...) // the server resumes
		})
	}
}

func TestSendDoesNotBlockOnAFullSocket(t *testing.T) {
	c := newBareConn(t, overTCP)
	filler, filled := []byte(longName), 0
	for n := c.tryWrite(filler); n > 0; n = c.tryWrite(filler) {
		filled += n
	}
	c.busyRequests = busyFor
	c.acquire("job")

	_, err := c.received.Discard(filled)
	require.NoError(t, err)
	c.expect(t, "job")
}

func TestTheWriterContinuesAfterTheRestOfACallersWrite(t *testing.T) {
	c := newBareConn(t, overTCP)
	c.busyRequests = busyFor
	c.acquire(longName)
	c.acquire("next")
	c.runWriterOnce(t) // finds the write in progress

	go c.writeLoop()
	c.expect(t, longName, "next")
}

func TestAnErrorInACallersWriteFailsTheRequest(t *testing.T) {
	c := newBareConn(t, overTCP)
	require.NoError(t, c.Conn.(*net.TCPConn).CloseWrite())
	c.busyRequests = busyFor

	a := <-c.acquire("job")
	assert.Equal(t, node.VoteUnknown, a.Vote)
	assert.ErrorContains(t, a.Err, "broken pipe")
}

func TestEachReplyFindsItsRequestWhileCallersAndTheWriterTakeTurns(t *testing.T) {
	c := newBareConn(t, overTCP)
	go c.readLoop()
	go c.writeLoop()
	go func() {
		replies := map[string]string{"free": "+OK\r\n", "taken": "$-1\r\n"}
		for key, err := c.nextKey(); err == nil; key, err = c.nextKey() {
			_, _ = io.WriteString(c.server, replies[key]) // the next read fails too
		}
	}()

	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			for i := range 200 {
				if i%50 == 0 {
					c.sender.mu.Lock()
					c.busyRequests = busyFor
					c.sender.mu.Unlock()
				}
				free := c.acquire("free")
				taken := c.acquire("taken")
				assert.Equal(t, node.VoteYes, (<-free).Vote)
				assert.Equal(t, node.VoteForeign, (<-taken).Vote)
			}
		})
	}
	callers.Wait()
}

func TestAWriteWakesTheReaderOnlyForAReplyThatWouldBeReadLate(t *testing.T) {
	for name, tc := range map[string]struct {
		roundTrip time.Duration // of the previous reply
		calls     int
		arrived   bool // the first reply arrives before the write has ended
		wantAlarm bool
	}{
		"a busy process":       {roundTrip: slowReply + 1, calls: fewQueued, arrived: true, wantAlarm: true},
		"an idle process":      {roundTrip: slowReply, calls: 1, arrived: true},
		"a distant server":     {roundTrip: time.Second, calls: 1},
		"many calls in flight": {roundTrip: time.Second, calls: fewQueued + 1, arrived: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newBareConn(t, overTCP)
			c.hedge.roundTrip = tc.roundTrip
			for i := range tc.calls {
				c.acquire(fmt.Sprint(i))
			}
			batch, _ := c.startWriteLocked(time.Now())
			if tc.arrived {
				c.replyOK(t)
			}

			c.write(batch)
			assert.Equal(t, tc.wantAlarm, c.isAlarmDueLocked())
		})
	}
}

// replyOK lets the server send a reply, and waits until the reply has reached the client's socket.
func (c *bareConn) replyOK(t *testing.T) {
	_, err := io.WriteString(c.server, "+OK\r\n")
	require.NoError(t, err)
	require.Eventually(t, c.hasInput, time.Minute, time.Millisecond)
}

func TestAReaderThatIsWokenEarlyDeliversTheReplyAndFailsNoOtherCall(t *testing.T) {
	c := newBareConn(t, overTCP)
	c.hedge.roundTrip = time.Second
	first, second := c.acquire("first"), c.acquire("second")
	batch, _ := c.startWriteLocked(time.Now())
	c.replyOK(t)
	c.write(batch)
	require.True(t, c.isAlarmDueLocked())

	go c.readLoop()
	assert.Equal(t, node.VoteYes, (<-first).Vote)

	_, err := io.WriteString(c.server, "$-1\r\n")
	require.NoError(t, err)
	assert.Equal(t, node.VoteForeign, (<-second).Vote)
}

func TestOneSlowReplyMakesALimitedNumberOfWritesWakeTheReader(t *testing.T) {
	c := newBareConn(t, overTCP)
	c.replyOK(t)
	c.hedge.roundTrip = time.Second

	alarms := 0
	for range 2 * hurryFor {
		c.hurryReaderLocked(time.Now())
		if c.isAlarmDueLocked() {
			alarms++
		}
		c.setAlarmLocked(time.Time{})
		c.hedge.roundTrip = time.Millisecond
	}
	assert.Equal(t, hurryFor, alarms)
}
