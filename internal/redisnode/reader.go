package redisnode

import (
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/resp"
	"github.com/quorumlock/redlock/node"
)

// readLoop delivers replies and timeouts until the connection ends.
func (c *conn) readLoop() {
	s := c.sender
	var results []result
	for {
		began := time.Now()
		err := c.fill()
		s.mu.Lock()
		if err == nil {
			results, err = c.matchRepliesLocked(results)
		} else if isTimeout(err) && c.isAlarmDueLocked() {
			results, err = c.checkDeadlinesLocked(began), nil
		}
		c.closeIfDrainedLocked()
		s.mu.Unlock()
		s.deliver(results)
		if err != nil {
			c.fail(err)
			return
		}
		clear(results)
		results = results[:0]
	}
}

// matchRepliesLocked appends the results of all buffered replies.
func (c *conn) matchRepliesLocked(results []result) ([]result, error) {
	for first := true; ; first = false {
		reply, _, err := c.buffered()
		switch {
		case err == nil && c.inFlight.len() == 0:
			return results, errBadReply
		case errors.Is(err, resp.ErrIncomplete):
			if c.sender.queue.len() > 0 || c.mayLoad || c.nextLoginLocked() != nil {
				c.wakeWriter()
			}
			return results, nil
		case err != nil:
			return results, err
		case first:
			c.markHeardLocked()
		}
		answered := c.inFlight.pop()
		if !answered.expired {
			c.markProgressLocked()
		}
		if answered.r == nil {
			results = append(results, c.ownReplyLocked(&answered, reply)...)
		} else if results, err = c.answerLocked(results, &answered, reply); err != nil {
			return results, err
		}
	}
}

// ownReplyLocked handles the reply to a command that is not a request. It returns the requests
// that fail because the connection must be replaced.
func (c *conn) ownReplyLocked(answered *call, reply resp.Value) []result {
	var err error
	if reply.Kind == resp.Error {
		err = replyError(reply.Data)
	}
	switch {
	case answered.kind == authCall:
		c.authenticatedLocked(err)
		return nil
	case answered.kind == askingCall:
		c.askingRefusal, _ = err.(replyError) //nolint:errorlint // it is not wrapped
	case answered.kind == pingCall: // only an error reply to PING needs handling
	case reply.Kind == resp.String:
		c.loadedLocked(answered.script, string(reply.Data), nil)
		c.sender.observer.connected(c.scripts)
	default:
		c.loadedLocked(answered.script, "", err)
	}
	if _, cause := c.diagnoseLocked(0, err); cause != nil {
		return c.retireLocked(cause)
	}
	return nil
}

// answerLocked appends the result of one request, or queues the request again if the
// server has lost its script. It returns an error if the reply does not fit the
// command, because later replies cannot be trusted to fit theirs.
func (c *conn) answerLocked(results []result, answered *call, reply resp.Value) ([]result, error) {
	s, r := c.sender, answered.r
	if answered.asking && reply.Kind == resp.Error && c.askingRefusal != "" {
		reply.Data = []byte(c.askingRefusal) // report why ASKING failed, not the resulting MOVED
	}
	a := answerOf(r.Command, reply)
	a.RunID, a.Uptime, a.NegativeUptime = c.process.runID, answered.uptime, c.process.negativeUptime
	var refusal, broken error
	if reply.Kind == resp.Error && (s.shard == nil || !answered.isRedirected(a.Err)) {
		refusal, broken = c.diagnoseLocked(r.Op, replyError(reply.Data))
		if !errors.Is(a.Err, node.ErrUnsupported) { // keep ErrUnsupported, so the client stops using the queue
			a.Err = refusal
		}
	} else if len(c.unloaded) > 0 {
		c.mayLoad = true
	}
	if broken == nil && a.Vote != node.VoteUnknown && !c.proven && !c.isRetiredLocked() {
		c.proven, c.sender.redial.pause = true, 0
		s.retest.loggedOut = nil
	}
	if !answered.expired {
		answered.seen.replied(reply)
		s.queue.pushFront(c.order.done(answered)...)
		if a.Err != nil && answered.isEvalSHA() && !c.isRetiredLocked() && redis.HasErrorPrefix(a.Err, "NOSCRIPT") {
			answered.withSource = true
			s.queue.pushFront(*answered)
			return results, nil
		}
		if !r.Sent.IsZero() {
			r.Elapsed = c.heard.Sub(r.Sent)
		}
	}
	results = append(results, result{*answered, a, answered.expired})
	if a.Vote == node.VoteUnknown {
		return results, a.Err
	}
	if broken != nil {
		results = append(results, c.retireLocked(broken)...)
	}
	return results, nil
}
