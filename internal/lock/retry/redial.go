package retry

import (
	"errors"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
	"github.com/quorumlock/redlock/node"
)

// The least pauses before a try of a Redialer. See also nodeset.Member.RedialDelay.
const (
	firstRedialPause  = time.Millisecond
	failedRedialPause = 40 * time.Millisecond
	replyRedialPause  = 250 * time.Millisecond // after an error reply, if no lock needs the server
	configRedialPause = 10 * time.Second       // only an operator can end a configuration error
)

// A Redialer finds out when a server answers again. It makes one try at a time for each server, however
// many locks wait for it. A try connects, and then reads a lock's key, because a server that is loading
// or hangs may have a connection too.
//
// Set the exported fields before the first use. A Redialer is safe for concurrent use.
type Redialer struct {
	Nodes *nodeset.Set
	// Wanted reports whether the client still needs its nodes. If it does not, a watch ends.
	Wanted func() bool
	// Answered is called when a server of node i answers. recovered means that the server has failed a
	// try, or its connection had ended.
	Answered func(i int, recovered bool)

	mu      sync.Mutex
	watches map[server]*watch // guarded by mu
}

// A server is a node, or one master of a sharded node.
type server struct {
	node  int
	shard string
}

// A watch is the wait for one server. Redialer.mu guards it.
type watch struct {
	key    *lockkey.Key // the key to read, or nil if a connection suffices
	failed bool         // see Redialer.Answered
}

// Watch tries the server of key on node i in the background, until it answers. If key is nil, Watch
// only connects the node. disconnected means that the server's connection has just ended.
func (r *Redialer) Watch(i int, key *lockkey.Key, disconnected bool) {
	s := server{node: i}
	if key != nil {
		s.shard = r.Nodes.Members[i].ShardOf(key.Path())
	}

	r.mu.Lock()
	w, isRunning := r.watches[s]
	if !isRunning {
		if r.watches == nil {
			r.watches = map[server]*watch{}
		}
		w = &watch{}
		r.watches[s] = w
	}
	if key != nil {
		w.key = key
	}
	w.failed = w.failed || disconnected
	r.mu.Unlock()

	if !isRunning {
		r.schedule(s, key, firstRedialPause)
	}
}

// schedule sets the timer for the next try, after at least pause.
func (r *Redialer) schedule(s server, key *lockkey.Key, pause time.Duration) {
	path := ""
	if key != nil {
		path = key.Path()
	}
	pause = max(pause, r.Nodes.Members[s.node].RedialDelay(path))
	r.Nodes.Clock.AfterFunc(pause, func() { r.try(s) })
}

// try asks s once, and then ends the watch or schedules another try.
func (r *Redialer) try(s server) {
	r.mu.Lock()
	w := r.watches[s]
	key := w.key
	isWanted := r.Wanted() // with mu held, so that no call of Watch can join a watch that is ending
	if !isWanted {
		delete(r.watches, s)
	}
	r.mu.Unlock()
	if !isWanted {
		return
	}

	var err error
	if member := r.Nodes.Members[s.node]; key == nil || !member.FailsWhileReady() {
		err = member.Redial()
	}
	if err == nil && key != nil {
		err = key.Probe(s.node)
	}

	r.mu.Lock()
	w.failed = w.failed || err != nil
	recovered := w.failed
	if err == nil {
		delete(r.watches, s)
	}
	r.mu.Unlock()

	switch {
	case err == nil:
		r.Answered(s.node, recovered)
	case errors.Is(err, node.ErrConfig):
		r.schedule(s, key, configRedialPause)
	case key == nil && redisnode.IsReply(err):
		r.schedule(s, key, replyRedialPause)
	default:
		r.schedule(s, key, failedRedialPause)
	}
}
