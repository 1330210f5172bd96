package redisnode

import (
	"errors"
	"time"

	"github.com/quorumlock/redlock/node"
)

// retestInterval is the least time between reconnections because of a missing permission.
const retestInterval = 10 * time.Second

// errRetest is not a reply, so requests for other keys wait for the new connection instead of failing.
var errRetest = errors.New("reconnecting to check a missing permission")

// brokenReplies are the prefixes of replies from a server that is no longer the master.
// A new connection to the same address may reach its successor.
var brokenReplies = []string{"READONLY", "MASTERDOWN", "MOVED"}

// A retest remembers the errors that a sender has checked with a new connection.
type retest struct {
	loggedOut *conn     // the first connection to lose its login since a request was last served
	deniedAt  time.Time // when a missing permission was last checked
	denied    *conn     // the connection that was retired for that check, if any
}

// diagnoseLocked classifies an error reply on c. If c must be replaced, it also returns the cause.
// op is 0 for the connection's own commands. An error that may come from the state of the
// connection is a configuration error only if a new connection gets it.
func (c *conn) diagnoseLocked(op node.Op, reply error) (err, cause error) {
	s, r := c.sender, &c.sender.retest
	switch {
	case hasReply(reply, brokenReplies):
		if c.proven {
			reply = s.hint(reply)
		} else {
			reply = s.explain(reply)
		}
		return reply, reply
	case IsRefusedLogin(reply): // the handshake logged in, so the server has since ended the login
		if !c.proven && r.loggedOut != nil && r.loggedOut != c {
			reply = s.explain(reply)
		} else if !c.isRetiredLocked() {
			r.loggedOut = c
		}
		return reply, reply
	case op != 0 && op != node.OpQueue && s.logsIn() && hasReply(reply, deniedReplies):
		// The denial may be due to a logout: if the default user needs no password, a connection
		// that is logged out continues with that user's permissions.
		if now := time.Now(); now.Sub(r.deniedAt) >= retestInterval {
			r.deniedAt, r.denied = now, c
		} else if r.denied != c {
			break
		}
		if c.proven {
			return reply, errRetest
		}
		r.denied = nil
	}
	return s.explain(reply), nil
}

// logsIn reports whether connections may log in as a user other than the default.
func (s *sender) logsIn() bool {
	return s.options.Username != "" || s.options.OnConnect != nil || asksProvider(s.options)
}
