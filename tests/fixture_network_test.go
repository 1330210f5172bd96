package tests

import (
	"bytes"
	"context"
	"io"
	"iter"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/testkit/embedded"
)

// A network connects real clients to embedded servers in fake time. Each connection delays its
// commands and replies, and keeps them in order.
type network struct {
	servers   []*embedded.Node
	roundTrip time.Duration
	jitter    float64 // the fraction by which each delay varies, up or down

	fault         atomic.Pointer[func(packet) fate] // see setFault
	dials         atomic.Int64                      // accepted by all servers
	hangUps       atomic.Int64                      // connections that have ended on the client's side
	commands      atomic.Int64                      // sent by all clients
	announcements atomic.Int64                      // published by all servers

	mu     sync.Mutex
	random *rand.Rand // guarded by mu
	active sync.WaitGroup

	listening sync.Mutex // held by dial and closeConnections
}

// A packet is one command, reply or notification.
type packet struct {
	data     []byte
	server   int
	conn     int64 // the value of network.dials for the packet's connection
	toServer bool
}

func (p packet) contains(text string) bool { return bytes.Contains(p.data, []byte(text)) }

func (p packet) isCommand() bool { return p.toServer }

// isLockCommand reports whether p is a command that is neither a PING nor part of a handshake.
func (p packet) isLockCommand() bool {
	return p.toServer && (p.contains("\r\nset\r\n") || p.contains("\r\neval"))
}

func (p packet) isNotification() bool { return !p.toServer && p.contains("\r\nmessage\r\n") }

func (p packet) isAnnouncement() bool { return p.isNotification() && p.contains("\r\nnext ") }

// A fate describes how the network treats a packet. The zero fate delivers it once.
type fate struct {
	delay  time.Duration // in addition to the usual delay
	copies int           // number of extra copies; -1 drops the packet
	reply  string        // if set, the server answers the command with this error instead of executing it
	cut    bool          // close the connection instead of delivering the packet
	replay time.Duration // if positive, the server executes the command again after this time
}

func newNetwork(t *testing.T, servers []*embedded.Node, roundTrip time.Duration, jitter float64) *network {
	n := &network{servers: servers, roundTrip: roundTrip, jitter: jitter, random: rand.New(rand.NewPCG(1, 2))}
	t.Cleanup(func() {
		synctest.Wait() // a dial may have begun just before its client was closed
		n.active.Wait()
	})
	return n
}

// setFault lets fault decide what happens to each further command, reply and notification.
func (n *network) setFault(fault func(packet) fate) { n.fault.Store(&fault) }

// uniform returns a random number from 0 to 1.
func (n *network) uniform() float64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.random.Float64()
}

func (n *network) upTo(d time.Duration) time.Duration { return time.Duration(n.uniform() * float64(d)) }

// options returns the options that lead to each server.
func (n *network) options() []*redis.Options {
	nodes := make([]*redis.Options, len(n.servers))
	for i, server := range n.servers {
		nodes[i] = server.Options()
		nodes[i].Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return n.dial(ctx, i) }
	}
	return nodes
}

// client returns a connected client.
func (n *network) client(t *testing.T, opts *redlock.Options) *redlock.Client {
	client, err := redlock.New(n.options(), opts)
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	require.NoError(t, client.Connect(t.Context()))
	return client
}

func (n *network) dial(ctx context.Context, server int) (net.Conn, error) {
	n.listening.Lock()
	remote, err := n.servers[server].Dial(ctx)
	n.listening.Unlock()
	if err != nil {
		return nil, err
	}
	conn, local := net.Pipe()
	number := n.dials.Add(1)
	n.active.Go(func() { n.forward(local, remote, packet{server: server, conn: number, toServer: true}) })
	n.active.Go(func() { n.forward(remote, local, packet{server: server, conn: number}) })
	return conn, nil
}

// closeConnections closes all connections, as a proxy does. It refuses no dial, which a client would take
// for an outage.
func (n *network) closeConnections() {
	n.listening.Lock()
	defer n.listening.Unlock()

	for _, server := range n.servers {
		server.Down()
		server.Up()
	}
}

// forward carries one direction of a connection until either end closes it.
func (n *network) forward(from, to net.Conn, p packet) {
	previous := make(chan struct{})
	close(previous)
	defer func() {
		if p.toServer {
			n.hangUps.Add(1)
		}
		<-previous
		_ = to.Close()
	}()
	for p.data = range packets(from) {
		f := n.fateOf(p)
		if f.cut {
			_ = from.Close()
			return
		}
		if f.reply != "" {
			p.data = resp.AppendCommand(nil, "eval", "return {err = ARGV[1]}", "0", f.reply)
		}
		delay := f.delay + time.Duration(float64(n.roundTrip/2)*(1+n.jitter*(2*n.uniform()-1)))
		data, before, delivered := bytes.Repeat(p.data, 1+f.copies), previous, make(chan struct{})
		previous = delivered
		n.active.Go(func() {
			defer close(delivered)
			time.Sleep(delay)
			<-before
			_, _ = to.Write(data) // the other direction notices a closed connection
		})
	}
}

// fateOf counts p, returns its fate, and schedules a replay if the fate asks for one.
func (n *network) fateOf(p packet) fate {
	if p.toServer {
		n.commands.Add(1)
	} else if p.isAnnouncement() {
		n.announcements.Add(1)
	}
	fault := n.fault.Load()
	if fault == nil {
		return fate{}
	}
	f := (*fault)(p)
	if f.replay > 0 {
		n.active.Go(func() {
			time.Sleep(f.replay)
			if conn, err := n.servers[p.server].Dial(context.Background()); err == nil {
				_, _ = conn.Write(p.data)
				_, _ = conn.Read(make([]byte, 1))
				_ = conn.Close()
			}
		})
	}
	return f
}

// packets splits what it reads from r into RESP values.
func packets(r io.Reader) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var pending []byte
		for chunk := make([]byte, 4096); ; {
			if _, size, err := resp.Parse(pending); err == nil {
				if !yield(pending[:size]) {
					return
				}
				pending = pending[size:]
				continue
			}
			size, err := r.Read(chunk)
			if err != nil {
				return
			}
			pending = append(pending, chunk[:size]...)
		}
	}
}
