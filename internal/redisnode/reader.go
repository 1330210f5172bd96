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
			if c.sender.queue.len() > 0 || c.auth != nil {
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
		if answered.r != nil {
			results, err = c.answerLocked(results, &answered, reply)
		} else if c.ping == pingSent {
			c.ping = noPing
			c.sender.changeLocked()
		}
		if err != nil {
			return results, err
		}
		if reply.Kind == resp.Error && hasReply(replyError(reply.Data), brokenReplies) {
			results = append(results, c.retireLocked(c.sender.explain(replyError(reply.Data)))...)
		} else if answered.r != nil && !c.proven && !c.isRetiredLocked() {
			c.proven, c.sender.redial.pause = true, 0
		}
	}
}

// answerLocked appends the result of one request, or queues the request again if the
// server has lost its script. It returns an error if the reply does not fit the
// command, because later replies cannot be trusted to fit theirs.
func (c *conn) answerLocked(results []result, answered *call, reply resp.Value) ([]result, error) {
	s, r := c.sender, answered.r
	a := answerOf(r.Command, reply)
	a.RunID, a.Uptime = c.process.runID, answered.uptime
	if a.Err != nil {
		a.Err = s.explain(a.Err)
	}
	if !answered.expired {
		answered.seen.replied(reply)
		s.queue.pushFront(c.order.done(answered)...)
		if a.Err != nil && !answered.withSource && !c.isRetiredLocked() && redis.HasErrorPrefix(a.Err, "NOSCRIPT") {
			answered.withSource = true
			s.queue.pushFront(*answered)
			return results, nil
		}
		if !r.Sent.IsZero() {
			r.Elapsed = c.heard.Sub(r.Sent)
		}
	}
	results = append(results, result{r, a, answered.expired})
	if a.Vote == node.VoteUnknown {
		return results, a.Err
	}
	return results, nil
}
