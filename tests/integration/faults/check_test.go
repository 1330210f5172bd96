package faults_test

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
	"github.com/quorumlock/redlock/node"
)

// look returns the value and TTL of key on a server. It fails the cell if the key has no TTL.
func (r *run) look(server int, key string) entry {
	e, err := r.fleet.servers[server].look(key)
	require.NoError(r, err)
	if e.ttl == -1 {
		r.Errorf("node %d has %q without a TTL", server, key)
	}
	return e
}

// holders returns the number of nodes that store the lock's key with a TTL of at least left().
func (r *run) holders(lock *redlock.Lock, left func() time.Duration) int {
	var ttls []time.Duration
	for server := range r.n {
		if e := r.look(server, r.key); strings.HasPrefix(e.value, lock.Token()) {
			ttls = append(ttls, e.ttl)
		}
	}
	count, at := 0, left() // evaluated after the TTLs, so elapsed time cannot fail the check
	for _, ttl := range ttls {
		if ttl >= at {
			count++
		}
	}
	return count
}

// checkValidity checks that a quorum keeps the key for at least the lock's remaining validity plus
// the drift allowance for ttl.
func (r *run) checkValidity(lock *redlock.Lock, ttl time.Duration) {
	drift, err := redlock.DefaultDrift().For(ttl)
	require.NoError(r, err)
	rounding := r.fleet.tolerance.rounding
	for {
		start, before := time.Now(), lock.Remaining()
		var remaining time.Duration
		count := r.holders(lock, func() time.Duration {
			remaining = lock.Remaining()
			return remaining + drift - rounding
		})
		if err := lock.Err(); err != nil { // an ended lock has no validity to check
			require.True(r, r.mayHaveExpired(), "the lock ended early: %v", err)
			r.timing.Errorf("the lock is not held: %v", err)
			return
		}
		if remaining > before-time.Since(start)+rounding {
			continue // keep-alive extended the lock during the check
		}
		if count < r.need() {
			r.Errorf("%d nodes keep the key for the %v that the lock believes to have left, and the drift of %v", count, remaining, drift)
		}
		if remaining <= 0 || remaining > ttl-drift {
			r.Errorf("%v are left of a TTL of %v", remaining, ttl)
		}
		return
	}
}

// hold returns a lock that is held on every node.
func (r *run) hold(ttl time.Duration) *redlock.Lock {
	lock, err := r.client.TryAcquire(context.Background(), r.key, ttl)
	require.NoError(r.timing, err, "before the fault")
	require.True(r.timing, until(nodeTimeout, func() bool {
		return r.holders(lock, func() time.Duration { return 0 }) == r.n
	}), "before the fault every node has the key")
	r.drainReplies()
	return lock
}

// drainReplies waits for the replies to all earlier requests, so that the fault affects only the
// commands of the operation under test.
func (r *run) drainReplies() {
	answers := make(chan node.Answer, r.n)
	for _, server := range r.nodes {
		nothing := &node.Command{Op: node.OpRelease, Key: r.key + "/nothing", Value: "nobody's"}
		server.Send(node.NewRequest(nothing, patience, func(a node.Answer) { answers <- a }))
	}
	for range r.n {
		require.Equal(r.timing, node.VoteAbsent, (<-answers).Vote)
	}
}

// releaseLock releases a lock, possibly while the fault is active. It accepts ErrNoQuorum if the
// fault has too many targets. checkRecovery later verifies that no key remains.
func (r *run) releaseLock(lock *redlock.Lock) {
	r.awaitDuplicates()
	err := lock.Release(context.Background())
	if len(r.targets.nodes) > r.spare() {
		r.checkError("release at the end", err, nil, redlock.ErrNoQuorum)
		return
	}
	r.checkError("release at the end", err, nil)
}

// retryUntilSuccess calls f until it succeeds. It fails the cell if that takes longer than the
// client needs to reconnect after the fault.
func (r *run) retryUntilSuccess(what string, f func() error) {
	var err error
	if !until(maxBackoff+2*nodeTimeout+retryMax+r.fleet.tolerance.scheduling, func() bool { err = f(); return err == nil }) {
		r.timing.Errorf("%s does not succeed after the fault: %v", what, err)
		r.timing.FailNow()
	}
}

// markFinished records the end of the operation.
func (r *run) markFinished() { r.finishedAt = time.Now() }

const foreignTTL = 10 * time.Minute

func (r *run) foreignKey() string { return r.key + "/foreign" }

// plantForeign stores an unrelated key on every node, which the client must not touch.
func (r *run) plantForeign() {
	for server := range r.n {
		r.plant(server, r.foreignKey())
	}
}

const stranger = "5555555555555555555555555555555555555555/stranger"

// A plant identifies a key that the test has stored for another owner.
type plant struct {
	server int
	key    string
}

// A span holds the bounds of a time that is not known exactly.
type span struct{ from, to time.Time }

// plant stores key on a server with the value of another owner.
func (r *run) plant(server int, key string) {
	before := time.Now()
	require.NoError(r, r.fleet.servers[server].direct.Set(context.Background(), key, stranger, foreignTTL).Err())
	r.planted[plant{server, key}] = span{before, time.Now()}
}

// checkPlantedKeys checks that the planted keys still have their values and expiry times.
func (r *run) checkPlantedKeys() {
	for p, at := range r.planted {
		before := time.Now()
		e := r.look(p.server, p.key)
		after := time.Now()
		assert.Equal(r, stranger, e.value, "%v", p)
		rounding := r.fleet.tolerance.rounding + time.Duration(r.fleet.tolerance.clockRate*float64(after.Sub(at.from)))
		if e.ttl < foreignTTL-after.Sub(at.from)-rounding || e.ttl > foreignTTL-before.Sub(at.to)+rounding {
			r.Errorf("%v has a TTL of %v after %v", p, e.ttl, after.Sub(at.from))
		}
	}
}

// removePlanted deletes a planted key from all servers.
func (r *run) removePlanted(key string) {
	for p := range r.planted {
		if p.key == key {
			r.remove(key, p.server)
			delete(r.planted, p)
		}
	}
}

func (r *run) remove(key string, nodes ...int) {
	for _, server := range nodes {
		require.NoError(r, r.fleet.servers[server].direct.Del(context.Background(), key).Err())
	}
}

func (r *run) allNodes() []int {
	var all []int
	for server := range r.n {
		all = append(all, server)
	}
	return all
}

// checkNoKeysLeft checks that the lock's key is gone from all nodes soon after the fault ends.
func (r *run) checkNoKeysLeft() {
	// A delayed command could create the key after the check. The proxy does not report such
	// commands, so wait until they must have arrived.
	time.Sleep(time.Until(r.finishedAt.Add(r.fault.lingers + resolution)))
	r.awaitDuplicates()
	limit := max(r.fault.lingers, r.duplicateLifetime) + nodeTimeout + maxBackoff - time.Since(r.finishedAt)
	if r.fault.Kind == proxy.Refuse && r.retryFor > 0 {
		// Dials have failed throughout the retries, so the dial backoff is at its maximum, plus jitter. A
		// delete that fails just before the next dial must then wait for the cleanup's backoff too.
		limit += maxBackoff * 3 / 2
	}

	nodesWithKey := r.allNodes()
	var left []entry
	r.soon(max(limit, 0), "no key is left", func() bool {
		left = left[:0]
		nodesWithKey = slices.DeleteFunc(nodesWithKey, func(server int) bool {
			e := r.look(server, r.key)
			gone := e.value == "" || e.value == stranger
			if !gone {
				left = append(left, e)
			}
			return gone
		})
		return len(nodesWithKey) == 0
	})
	if len(nodesWithKey) > 0 {
		r.timing.Errorf("left on nodes %v: %v", nodesWithKey, left)
	}
}

// checkNoKeysDuringFault checks, after a release or a failed attempt, that the lock's key is soon gone
// from every node that a delete can reach while the fault is still active.
func (r *run) checkNoKeysDuringFault() {
	nodes := r.allNodes()
	if !r.deletesArrive() {
		nodes = slices.DeleteFunc(nodes, r.targets.has)
	}

	time.Sleep(r.fault.lingers + resolution) // a delayed SET must have arrived
	hasKey := func(server int) bool {
		value := r.look(server, r.key).value
		return value != "" && value != stranger
	}

	// The delete follows the timeout of the SET, and may need a new connection.
	const roundTrips = 3
	limit := nodeTimeout + roundTrips*max(r.fault.lingers, r.fault.delay) + r.duplicateLifetime
	r.soon(limit, "no key is left during the fault", func() bool { return !slices.ContainsFunc(nodes, hasKey) })
}

// deletesArrive reports whether a delete reaches a target while the fault is active.
func (r *run) deletesArrive() bool {
	switch r.fault.Kind {
	case proxy.Latency, proxy.LateDeliver, proxy.DropReply:
		return true // the request is only late, or only its reply is affected
	case proxy.EOFAfterApply:
		// The connection ends after one delete, and the rest of its pipeline is lost. After a retry,
		// the deletes of several attempts share a pipeline, and no reply tells the client which of
		// them was executed.
		return r.traced.decided() <= 1 || r.effectOn("EVALSHA") == harmless
	default: // any other harmful fault loses, rejects or throttles the delete, or the handshake before it
		return r.effectOn("EVALSHA") == harmless
	}
}

// awaitDuplicates waits until the proxies have delivered all duplicated commands. A duplicate SET
// that arrives after the release creates a key for a whole TTL, which no client can prevent.
func (r *run) awaitDuplicates() {
	if r.fault.repeats {
		const watchAfter = 250 * time.Millisecond // the commands that start a held lock's watch are copied too
		r.soon(watchAfter+r.fault.lingers, "all copies are delivered", func() bool {
			return !slices.ContainsFunc(r.proxies, func(p *proxy.Proxy) bool { return p.Kept() > 0 })
		})
	}
}

// checkRecovery runs after the operation and the fault have ended. It checks that no key is left,
// and that both another client and the same client can acquire the lock.
func (r *run) checkRecovery() {
	r.checkNoKeysLeft()
	r.checkAcquirable("another client", r.fleet.others[r.n])
	r.retryUntilSuccess("an acquisition by the same client", func() error {
		lock, err := r.client.TryAcquire(context.Background(), r.key, leaseTTL)
		r.checkLockOrError(lock, err)
		if err == nil {
			r.checkValidity(lock, leaseTTL)
			r.checkError("release by the same client", lock.Release(context.Background()), nil)
		}
		return err
	})
	r.finishedAt = time.Now()
	r.checkNoKeysLeft()
}

// checkAcquirable checks that client can acquire and release the lock at once.
func (r *run) checkAcquirable(who string, client *redlock.Client) {
	var lock *redlock.Lock
	var err error
	r.within(0, who+" acquires", func() { lock, err = client.TryAcquire(context.Background(), r.key, leaseTTL) })
	r.checkLockOrError(lock, err)
	if lock == nil {
		r.timing.Errorf("%s cannot acquire: %v", who, err)
		return
	}
	r.checkValidity(lock, leaseTTL)
	r.checkError(who+" releases", lock.Release(context.Background()), nil)
	r.finishedAt = time.Now()
	r.checkNoKeysLeft()
}
