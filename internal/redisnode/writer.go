package redisnode

import (
	"runtime"
	"time"

	"github.com/quorumlock/redlock/internal/resp"
	"github.com/quorumlock/redlock/node"
)

const (
	// maxInFlight limits the unanswered commands on a connection.
	maxInFlight = 1024
	// maxWrite is the size at which a batch is written. It fits an empty socket buffer.
	maxWrite = 16 << 10
	// The writer yields before each write, so that concurrent callers share a system call.
	// It stops after yieldUntil writes without concurrency, where a yield only adds latency.
	yieldUntil = 8
)

// writeLoop writes batches of queued requests until the connection is retired.
func (c *conn) writeLoop() {
	s := c.sender
	var batch []byte
	loneWrites := yieldUntil // consecutive writes without concurrent callers
	for range c.wake {
		if loneWrites < yieldUntil {
			runtime.Gosched()
		}
		s.mu.Lock()
		if c.isRetiredLocked() || s.closeCtx.Err() != nil {
			s.mu.Unlock()
			return
		}
		var withdrawn []result
		batch, withdrawn = c.nextBatchLocked(batch[:0])
		loneWrites = min(loneWrites+1, yieldUntil)
		if c.inFlight.len() > 2 { // a single caller has at most a release and an acquisition
			loneWrites = 0
		}
		s.mu.Unlock()
		if len(batch) > 0 {
			c.write(batch)
		}
		s.deliver(withdrawn)
	}
}

// nextBatchLocked moves calls from the queue to inFlight and appends their commands
// to batch. It also returns the requests that turned out to be withdrawn.
func (c *conn) nextBatchLocked(batch []byte) (_ []byte, withdrawn []result) {
	s, now, uptime := c.sender, time.Now(), c.uptime()
	idle := c.ping == noPing && s.queue.len() > 0 && !c.heard.After(s.queue.all()[0].start) && c.needsPingLocked()
	if idle && (!s.queue.all()[0].replacesPing() || c.hasInput()) {
		c.ping = pingWanted
	}
	switch c.ping {
	case pingSent:
		return batch, nil
	case pingWanted:
		c.ping = pingSent
		c.launchLocked(call{kind: pingCall, timeout: s.settings.NodeTimeout}, now)
		return resp.AppendCommand(batch, "ping"), nil
	}
	if next := c.nextLoginLocked(); next != nil {
		c.launchLocked(call{kind: authCall, timeout: s.settings.NodeTimeout}, now)
		batch, c.login = next.appendAuth(batch), next
	}
	if c.mayLoad {
		batch = c.appendLoadsLocked(batch, now)
	}
	for s.queue.len() > 0 && c.hasRoomLocked() && !c.isStalledLocked(now) {
		if len(batch) >= maxWrite || idle && !s.queue.all()[0].replacesPing() {
			c.wakeWriter()
			break
		}
		switch next := s.queue.pop(); {
		case c.order.hold(&next):
		case next.begun || next.r.Begin():
			next.begun, next.uptime = true, uptime
			batch = c.appendRequestLocked(batch, next, now)
		default:
			withdrawn = append(withdrawn, result{call: next, Answer: notSent(node.ErrWithdrawn)})
		}
	}
	if idle && len(batch) > 0 {
		c.ping = pingSent
	}
	return batch, withdrawn
}

// appendRequestLocked adds next to the calls in flight, and appends its command to batch.
func (c *conn) appendRequestLocked(batch []byte, next call, now time.Time) []byte {
	s, command, queue := c.sender, next.r.Command, ""
	if s.shard != nil {
		var own node.Command
		own, queue = next.onShard()
		command = &own
	}
	if next.asking {
		c.launchLocked(call{kind: askingCall, timeout: next.timeout}, now)
		batch = resp.AppendCommand(batch, "asking")
	}
	hash := c.scripts[scriptOf(command)]
	if next.withSource {
		hash = ""
	}
	next.withSource = hash == ""
	start := len(batch)
	batch = appendCommand(batch, command, hash, s.turns.channel, queue)
	next.seen = s.observer.start(next.r, batch[start:])
	c.order.sent(&next)
	c.launchLocked(next, now)
	return batch
}

// hasRoomLocked reports whether another call may be written. After a timeout the
// backlog must drain first, or every new call would expire behind it.
func (c *conn) hasRoomLocked() bool {
	calls := c.inFlight.all()
	return len(calls) < timedCalls || len(calls) < maxInFlight && !calls[0].expired
}

// launchLocked registers a call before it is written, because the reply can arrive
// before Write returns.
func (c *conn) launchLocked(next call, now time.Time) {
	next.start = now
	c.inFlight.push(next)
	c.unwritten++
	c.watchLocked(now.Add(next.timeout))
}

// write writes a batch and starts the timeouts of its calls.
func (c *conn) write(batch []byte) {
	s := c.sender
	_, err := c.Write(batch)
	now := time.Now()
	s.mu.Lock()
	calls := c.inFlight.all()
	for i := max(len(calls)-c.unwritten, 0); i < len(calls); i++ {
		calls[i].start = now
	}
	c.unwritten = 0
	c.startMasterCheckLocked(now)
	s.mu.Unlock()
	if err != nil {
		c.fail(err)
	}
}
