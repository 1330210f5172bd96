// Package raw is the baseline for lock clients. It pipelines commands over plain
// sockets and waits for a quorum. It has no timeouts or rollback, and panics on errors.
package raw

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorumlock/redlock/quorum"
)

// A Fleet has one connection to each server. All methods except Close are safe for concurrent use.
type Fleet struct {
	nodes []*node
	sha   string // SHA-1 of the release script
}

type node struct {
	conn net.Conn

	mu      sync.Mutex
	out     []byte  // commands that are not yet written; guarded by mu
	waiting []*call // calls that await a reply, in command order; guarded by mu
	wake    chan struct{}
	ended   chan struct{} // closed by Close
}

type call struct {
	missing atomic.Int32
	quorum  chan struct{}
}

const release = "if redis.call('GET',KEYS[1])==ARGV[1] then return redis.call('DEL',KEYS[1]) end return 0"

// Dial connects to the servers, all of which must be up. The caller must call Close, but only after
// all other calls have returned.
func Dial(addrs []string) (*Fleet, error) {
	sum := sha1.Sum([]byte(release))
	f := &Fleet{sha: hex.EncodeToString(sum[:])}
	for _, addr := range addrs {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("raw: %w", err), f.Close())
		}
		n := &node{conn: conn, wake: make(chan struct{}, 1), ended: make(chan struct{})}
		go n.write()
		go n.read()
		f.nodes = append(f.nodes, n)
	}
	f.send(len(f.nodes), command("SCRIPT", "LOAD", release)) // wait for every server
	return f, nil
}

// Close closes the connections.
func (f *Fleet) Close() error {
	var errs []error
	for _, n := range f.nodes {
		close(n.ended)
		errs = append(errs, n.conn.Close())
	}
	return errors.Join(errs...)
}

// Acquire sends a SET with a random value to every server. It returns that value when a quorum has
// replied, and does not check whether the SET succeeded.
func (f *Fleet) Acquire(name string, ttl time.Duration) (value string) {
	var token [20]byte
	rand.Read(token[:]) // never fails
	value = hex.EncodeToString(token[:])
	f.send(f.quorum(), command("SET", name, value, "NX", "PX", strconv.FormatInt(ttl.Milliseconds(), 10)))
	return value
}

// Release sends a compare-and-delete to every server and returns when a quorum has replied. It does
// not check whether the key was deleted.
func (f *Fleet) Release(name, value string) {
	f.send(f.quorum(), command("EVALSHA", f.sha, "1", name, value))
}

func (f *Fleet) quorum() int { return quorum.Majority(len(f.nodes)) }

// send sends cmd to every node and waits for the given number of replies.
func (f *Fleet) send(answers int, cmd []byte) {
	c := &call{quorum: make(chan struct{})}
	c.missing.Store(int32(answers))
	for _, n := range f.nodes {
		n.mu.Lock()
		n.out = append(n.out, cmd...)
		n.waiting = append(n.waiting, c)
		n.mu.Unlock()
		select {
		case n.wake <- struct{}{}:
		default:
		}
	}
	<-c.quorum
}

func (n *node) write() {
	var buf []byte
	for {
		select {
		case <-n.wake:
		case <-n.ended:
			return
		}
		runtime.Gosched() // let other goroutines add commands, so that one write sends them all
		n.mu.Lock()
		buf, n.out = n.out, buf[:0]
		n.mu.Unlock()
		if len(buf) > 0 {
			if _, err := n.conn.Write(buf); err != nil {
				return
			}
		}
	}
}

func (n *node) read() {
	r := bufio.NewReaderSize(n.conn, 64<<10)
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return
		}
		if line[0] == '-' {
			panic("raw: " + string(bytes.TrimSpace(line)))
		}
		if line[0] == '$' && line[1] != '-' {
			size, _ := strconv.Atoi(string(line[1 : len(line)-2]))
			if _, err := r.Discard(size + 2); err != nil {
				return
			}
		}
		n.mu.Lock()
		c := n.waiting[0]
		n.waiting = n.waiting[1:]
		n.mu.Unlock()
		if c.missing.Add(-1) == 0 {
			close(c.quorum)
		}
	}
}

func command(args ...string) []byte {
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(a), a)
	}
	return b
}
