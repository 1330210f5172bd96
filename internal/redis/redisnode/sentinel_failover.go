package redisnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/quorumlock/redlock/internal/wait"
	"github.com/quorumlock/redlock/node"
)

// A node reconnects if the former master of its Sentinel group is down, silent or demoted. But a
// former master can also keep accepting writes: for about 10 s after a planned failover, and for as
// long as it is cut off from the Sentinels. go-redis does not expose the Sentinels' announcements,
// so a node that is in use calls the failover client's Dialer and compares the addresses.

const (
	// masterCheckInterval is the age of the last check at which a request starts the next check.
	masterCheckInterval = time.Second
	// maxMasterAge is the age at which a request also waits for that check. The difference lets a
	// node in steady use check in the background.
	maxMasterAge = 2 * time.Second
	// minCheckInterval limits the rate of checks for locks with very short TTLs.
	minCheckInterval = 100 * time.Millisecond
)

var errMasterMoved = errors.New("the Sentinels name another master")

// A masterCheck records how recently a Sentinel has named the server of a connection.
type masterCheck struct {
	confirmed time.Duration // when the last successful lookup began, on the sender's clock
	running   bool          // checkMaster is running
	waitUntil time.Time     // when requests stop waiting for the running check
}

// masterWait returns how long requests wait for a check. It leaves Connect the time to reach a new
// master.
func (s Settings) masterWait() time.Duration {
	return min(handshakeWait(s.NodeTimeout), s.ConnectTimeout/2)
}

// confirmMasterLocked records a successful lookup that started at began.
func (c *conn) confirmMasterLocked(began time.Time) {
	// Without the limit, the result of a slow lookup would always be too old to use.
	age := min(time.Since(began), masterCheckInterval)
	c.check = masterCheck{confirmed: c.sender.clock.Now() - age}
}

// masterAgeLocked returns the age of the last successful lookup, or 0 if the node does not use Sentinel.
func (c *conn) masterAgeLocked() time.Duration {
	if c.master == "" {
		return 0
	}
	return c.sender.clock.Now() - c.check.confirmed
}

// awaitsMasterLocked reports whether requests must wait for a check of the master.
func (c *conn) awaitsMasterLocked() bool {
	if c.masterAgeLocked() < maxMasterAge {
		return false
	}
	return !c.check.running || time.Now().Before(c.check.waitUntil)
}

// startMasterCheck starts a check if there is a connection whose last check is at least interval old.
func (s *sender) startMasterCheck(interval time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conn != nil {
		s.conn.startMasterCheckLocked(interval)
	}
}

// checkIntervalFor returns the age of the last check at which an extension by ttl starts the next
// check. A new master must be found well before its copy of the key expires.
func checkIntervalFor(ttl time.Duration) time.Duration {
	return min(max(ttl/10, minCheckInterval), masterCheckInterval)
}

// startMasterCheckLocked starts checkMaster if the last check is at least interval old.
func (c *conn) startMasterCheckLocked(interval time.Duration) {
	if c.check.running || c.masterAgeLocked() < interval {
		return
	}
	now := time.Now()
	c.check.running = true
	c.check.waitUntil = now.Add(c.sender.settings.masterWait())
	go c.checkMaster(now)
}

// checkMaster looks up the master until that succeeds or the connection is closed. One check thus
// spans a whole outage of the Sentinels, and only the first requests of that outage wait.
func (c *conn) checkMaster(began time.Time) {
	s := c.sender
	timer := time.AfterFunc(time.Until(began.Add(s.settings.masterWait())), c.wakeMasterWaiters)
	defer timer.Stop()

	for {
		if master, ok := s.lookUpMaster(c.ctx); ok {
			c.followMaster(master, began)
			return
		}

		s.mu.Lock()
		c.check.waitUntil = time.Time{}
		s.mu.Unlock()
		c.wakeMasterWaiters()

		if wait.For(c.ctx, masterCheckInterval) != nil {
			return
		}
		began = time.Now()
	}
}

// wakeMasterWaiters makes the writer and the callers of connect test awaitsMasterLocked again.
func (c *conn) wakeMasterWaiters() {
	c.sender.mu.Lock()
	defer c.sender.mu.Unlock()
	c.sender.changeLocked()
	c.wakeWriter()
}

// lookUpMaster returns the address of the master that a Sentinel names, or false if it is unknown.
func (s *sender) lookUpMaster(ctx context.Context) (master string, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, s.settings.ConnectTimeout)
	defer cancel()

	dialed, err := s.options.Dialer(ctx, s.options.Network, s.options.Addr)
	switch {
	case err == nil:
		defer dialed.Close()
		return s.masterOf(dialed), true
	case errors.Is(err, node.ErrConfig): // there is no single master any more; see masterDialer
		return "", true
	case ctx.Err() != nil: // go-redis may then return a Sentinel's error unwrapped
		return "", false
	default:
		return refusingMaster(err)
	}
}

// masterOf returns the address of the server behind a dialed connection, or "" if the node
// does not use Sentinel.
func (s *sender) masterOf(dialed net.Conn) string {
	if !IsSentinel(s.options) {
		return ""
	}
	return fmt.Sprint(dialed.RemoteAddr())
}

// refusingMaster returns the address in a Dialer's error if the master has refused the connection.
// go-redis wraps a Sentinel's refusal, but not always its timeout, so timeouts identify no master.
func refusingMaster(err error) (master string, ok bool) {
	failure, isUnwrapped := err.(*net.OpError) //nolint:errorlint // a wrapped error must not match
	if !isUnwrapped || failure.Addr == nil || failure.Timeout() {
		return "", false
	}
	return failure.Addr.String(), failure.Op == "dial"
}

// followMaster ends a check whose lookup started at began. It replaces the connections that do not
// lead to master.
func (c *conn) followMaster(master string, began time.Time) {
	s := c.sender
	s.turns.follow(master)

	var results []result
	s.mu.Lock()
	if master == c.master {
		c.confirmMasterLocked(began)
	} else {
		s.redial.progress = time.Now() // restarts the timeouts of the requests that have waited
		results = c.abandonLocked(errMasterMoved)
	}
	s.mu.Unlock()

	c.wakeMasterWaiters()
	s.deliver(results)
}

// CheckMaster starts a check as a request would. It does nothing unless the node is a connected
// Sentinel group.
func (n *Node) CheckMaster() { n.sender.startMasterCheck(masterCheckInterval) }

// follow closes the listener unless it is connected to the address master. The new master would
// skip waiters that have no subscription on it.
func (t *turns) follow(master string) {
	t.mu.Lock()
	listener := t.listener
	t.mu.Unlock()
	if listener != nil && listener.master != master {
		t.closeListener(listener, errMasterMoved)
	}
}
