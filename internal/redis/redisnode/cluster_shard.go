package redisnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/redis/cluster"
	"github.com/quorumlock/redlock/node"
)

const (
	maxHops       = 8                    // maximum number of redirections for one request
	tryAgainPause = 2 * time.Millisecond // pause before a retry, multiplied by the number of hops
	failureMemory = time.Second          // how long a failure counts as recent
)

// redirections are the prefixes of replies with which a shard refers a command elsewhere, or to a
// later time. The command was not executed, so it is safe to send it again.
var redirections = []string{"MOVED ", "ASK ", "TRYAGAIN"}

var errHung = fmt.Errorf("%w: %w", node.ErrTimeout, errStillSilent)

// A shard is one server of a Cluster. Its sender calls review before it answers a request.
type shard struct {
	*Node
	addr     string
	cluster  *Cluster
	start    sync.Once
	failure  atomic.Pointer[failure] // the latest failure, or nil
	asMaster atomic.Pointer[view]    // the latest view in which the server is a master, or nil
	neededAt time.Time               // when the shard was last used; see drainTime; guarded by cluster.mu
}

// A failure describes a request that got no reply.
type failure struct {
	at  time.Time
	err error
}

// A route is the state of a call on its way through a Cluster.
type route struct {
	spent       time.Duration // time spent on earlier hops
	hops        uint8
	asking      bool // ASKING precedes the command
	lockKeyOnly bool // the command omits the key of the counter or queue
	staysQueued bool // because of lockKeyOnly, the release cannot remove its queue entry
	rerouted    bool
}

func (c *Cluster) shard(addr string) *shard {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shardLocked(addr)
}

// shardLocked returns the shard at addr, and creates it if necessary.
func (c *Cluster) shardLocked(addr string) *shard {
	s := c.shards[addr]
	if s == nil {
		settings := c.settings
		settings.StrictLogin = settings.StrictLogin && c.view.Load().slots == nil
		s = &shard{Node: newNode(c.closeCtx, c.serverOptions(addr), settings, &c.patience), addr: addr, cluster: c}
		s.sender.shard, s.sender.turns.channel = s, c.channel
		s.sender.reportsUptime.Store(c.reportsUptime.Load())
		c.shards[addr] = s
	}
	s.neededAt = time.Now()
	return s
}

// startLocked starts to dial a server that has become a master, and to watch its login.
func (s *shard) startLocked() {
	report := s.cluster.reportLogin
	go s.WatchLogin(func(err error) { report(s.addr, err) })
	_, _, _ = s.sender.seek(time.Now())
}

// Send fails at once while the server hangs, and keeps dialing. The client stops waiting for a node
// that it marks as suspect, but it does not mark a whole Cluster for one hung shard.
func (s *shard) Send(r *node.Request) {
	if !errors.Is(s.recentFailure(), node.ErrTimeout) || s.HasConnection() {
		s.send(r, r.Sent)
		return
	}
	_, _, _ = s.sender.seek(time.Now())
	s.sender.deliver([]result{{call: newCall(r, r.Sent), Answer: notSent(errHung)}})
}

// serves reports whether the shard stores key, or did so until a failover replaced it.
func (s *shard) serves(key string) bool {
	if s.cluster.ownerOf(key) == s {
		return true
	}
	v := s.asMaster.Load()
	return v != nil && v.slots.MasterOf(cluster.Slot(key)) == s.addr
}

// recentFailure returns the error of a request that has recently got no reply, or nil.
func (s *shard) recentFailure() error {
	if f := s.failure.Load(); f != nil && time.Since(f.at) < failureMemory {
		return f.err
	}
	return nil
}

// onShard returns the command that a shard receives for next, and the key of its queue, if any.
//
// The command declares every key that it writes. While a slot migrates, a server then executes it
// only if the server has both keys. An undeclared counter would look absent on one of the two
// servers, and issue old tokens again.
func (next *call) onShard() (c node.Command, queue string) {
	c = *next.r.Command
	switch {
	case next.lockKeyOnly && c.Op == node.OpRelease:
		c.Pass, c.TTL = false, 0
	case next.lockKeyOnly:
		c.Fences = ""
	case c.Fences != "":
		if counter := cluster.CounterKey(c.Fences, cluster.Slot(c.Key)); counter != c.Fences {
			c.Fences, c.Stripe = counter, 0
		}
	case c.Op == node.OpQueue, c.Op == node.OpMark, c.Op == node.OpRelease && c.Pass:
		queue = cluster.QueueKey(c.Key)
	}
	if scriptOf(&c) == opAnnounce {
		queue = cluster.QueueKey(c.Key)
	}
	return c, queue
}

// isRedirected reports whether reply is a redirection, or a permission error that a delete may avoid
// by omitting the queue's key. An ACL may cover only the lock's key.
func (next *call) isRedirected(reply error) bool {
	return hasReply(reply, redirections) || next.r.Op.Deletes() && !next.lockKeyOnly && IsDenied(reply)
}

// review sends a failed request again and returns true, or else corrects the answer in res. It names
// the shard in an error, and reloads the slot map if the shard did not reply.
func (s *shard) review(res *result) (resent bool) {
	c := s.cluster
	switch {
	case res.r.IsAnswered():
		return false
	case res.staysQueued && res.Vote.Denies(): // the queue entry remains, so the client must retry
		res.Answer = notSent(cluster.ErrMigrating)
		return false
	case res.Err == nil, errors.Is(res.Err, node.ErrBusy), c.closeCtx.Err() != nil:
		return false
	case res.Vote == node.VoteError && res.isRedirected(res.Err):
		if s.redirect(res.call, res.Err) {
			return true
		}
		res.Answer = notSent(fmt.Errorf("%w: %w", cluster.ErrMigrating, res.Err))
		return false
	case redis.HasErrorPrefix(res.Err, "CLUSTERDOWN"): // treat the shard as unreachable
		res.Answer = notSent(res.Err)
		fallthrough
	case !res.Vote.Replied():
		// During a long timeout, the dial has already reloaded the slot map.
		hasWaited := s.sender.isLong(&res.call) && errors.Is(res.Err, node.ErrTimeout)
		if res.Vote == node.VoteNotSent && !hasWaited && s.reroute(res.call) {
			return true
		}
		s.failure.Store(&failure{time.Now(), res.Err})
		c.reload()
		if errors.Is(res.Err, node.ErrClosed) { // only the shard was closed, not the Cluster
			res.Err = errFormerMaster
		}
		if c.view.Load().err != nil { // no server replies, so the whole node has failed
			return false
		}
	}
	res.Err = &cluster.ShardError{Addr: s.addr, Err: res.Err}
	return false
}

// redirect acts on a reply for which isRedirected is true, and reports whether it has sent next again.
func (s *shard) redirect(next call, reply error) bool {
	c, slot := s.cluster, cluster.Slot(next.r.Key)
	words := strings.Fields(reply.Error())
	to, pause := c.owners[slot].Load(), time.Duration(0)
	next.hops++
	next.asking, next.withSource = words[0] == "ASK", false
	switch addr := cluster.Resolve(words[len(words)-1], s.addr); {
	case words[0] == "MOVED":
		to = c.moved(slot, addr)
	case next.asking:
		to = c.shard(addr)
	case !next.lockKeyOnly && (next.r.Op == node.OpExtend || next.r.Op.Deletes()):
		next.lockKeyOnly = true // so that a holder can extend and release during a migration
		next.staysQueued = words[0] == "TRYAGAIN" && next.r.Pass && next.r.TTL > 0
	default:
		pause = time.Duration(next.hops) * tryAgainPause
	}
	next.spent += time.Since(next.start) + pause
	switch {
	case next.r.Op == node.OpQueue: // the waiter must queue again, with a listener on the new shard
		return false
	case next.hops > maxHops, to == nil, pause > 0 && next.spent >= next.timeout:
		return false
	}
	time.AfterFunc(pause, func() { to.resend(next) })
	return true
}

// moved routes slot to the server at addr, and returns that server. Other slots have probably moved too.
func (c *Cluster) moved(slot uint16, addr string) *shard {
	c.reload()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owners[slot].Load() == nil {
		return nil
	}
	owner := c.shardLocked(addr)
	c.owners[slot].Store(owner)
	return owner
}

// reroute retries a request that could not be sent, once, with a new slot map and a new connection.
// Otherwise the first call after a failover would fail, even if the failover was long ago. reroute
// returns false if another request has just failed on the shard, because that failure has already
// reloaded the map.
func (s *shard) reroute(next call) bool {
	if next.rerouted || next.r.Op == node.OpQueue || s.recentFailure() != nil {
		return false
	}
	next.rerouted, next.asking, next.timeout = true, false, next.r.Timeout
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), handshakeWait(next.timeout))
		defer cancel()
		err := s.cluster.awaitReload(ctx)
		if owner := s.cluster.ownerOf(next.r.Key); owner != nil {
			_ = owner.Connect(ctx) // resend reports a failure
			owner.resend(next)
		} else {
			next.r.Answer(notSent(cmp.Or(err, errNoSlots)))
		}
	}()
	return true
}

func (s *shard) resend(next call) {
	next.start = time.Now()
	s.sender.send(next)
}
