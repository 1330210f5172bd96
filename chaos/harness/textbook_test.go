package harness_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/quorum"
)

// A mistake is a classic way to get Redlock wrong.
type mistake string

const (
	noMistake             mistake = "correct"
	smallQuorum           mistake = "2 of 5"
	majorityOfAnswers     mistake = "majority of answers"
	largeQuorum           mistake = "4 of 5"
	sequential            mistake = "sequential without timeout"
	noElapsedInAcquire    mistake = "no elapsed time in acquiring"
	noElapsedInExtend     mistake = "no elapsed time in extending"
	noDrift               mistake = "no drift"
	noRollback            mistake = "no rollback"
	rollbackWhereAnswered mistake = "rollback only where SET answered"
	plainDelete           mistake = "plain DEL"
	overwritingExtension  mistake = "overwriting extension"
	noTTL                 mistake = "no TTL"
	separateExpiry        mistake = "SETNX, then PEXPIRE"
	extendsBySeconds      mistake = "milliseconds passed to EXPIRE"
	quorumOfReachable     mistake = "majority of the nodes that were up at the start"
	roundsDownInAcquire   mistake = "TTL rounded down in acquiring"
	roundsDownInExtend    mistake = "TTL rounded down in extending"
	renewsAfterFailure    mistake = "new validity after a failed extension"
	sharedToken           mistake = "one token for all clients"
	waitersRenew          mistake = "PEXPIRE even if SETNX fails"
	neverReconnects       mistake = "no new connection after an error"
	dropsUnreachable      mistake = "never asks the nodes that were down at the start"
	grantsWithoutValidity mistake = "no check of the validity in acquiring"
	extendAlwaysSucceeds  mistake = "no check of the votes in extending"
)

// A variant is an unusual but correct way to implement Redlock.
type variant string

const (
	usual              variant = ""
	checksValidity     variant = "no extension after the expiry"
	oneConnection      variant = "keeps its connections after a timeout"
	scriptedExpiry     variant = "SETNX and PEXPIRE in a script"
	needsQuorumToStart variant = "does not start without a quorum"
	roundsUp           variant = "TTL rounded up"
	padsKeys           variant = "adds the drift to the TTL of its keys"
	uncachedDelete     variant = "gets NOSCRIPT before every delete"
)

// A habit is a behavior that does not break the rule under test, but keeps the rule's scenarios from
// exposing a mistake.
type habit string

const (
	keepsFirstValidity habit = "computes the validity only in acquiring"
	givesUpAtFailure   habit = "gives up the lock if an extension fails"
	failsAtError       habit = "fails an attempt if any node fails"
	retriesWithToken   habit = "repeats an unanswered acquisition with the same token"
	pingsFirst         habit = "pings the nodes before each attempt"
	hasOwnTTL          habit = "uses a TTL of at most 2 s"
	usesThreeNodes     habit = "ignores all nodes after the third"
)

const (
	deleteScript  = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
	extendScript  = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("PEXPIRE", KEYS[1], ARGV[2]) end return 0`
	acquireScript = `if redis.call("SETNX", KEYS[1], ARGV[1]) == 1 then return redis.call("PEXPIRE", KEYS[1], ARGV[2]) end return 0`
	checkScript   = `if redis.call("GET", KEYS[1]) == ARGV[1] then return 1 end return 0`

	reentrantScript = `redis.call("SET", KEYS[1], ARGV[1], "NX", "PX", ARGV[2]) ` + checkScript
	renewingScript  = `local set = redis.call("SETNX", KEYS[1], ARGV[1]) redis.call("PEXPIRE", KEYS[1], ARGV[2]) return set`
)

// A textbook is a Redlock that follows the published algorithm, except for one mistake. It has no
// background cleanup, and by default no retries.
type textbook struct {
	mistake     mistake
	variant     variant
	habit       habit
	nodeTimeout time.Duration
	simulated   bool // the nodes are those of [harness.Simulate]
}

func (t textbook) driver(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
	if t.habit == usesThreeNodes {
		nodes = nodes[:3]
	}

	open, closeNodes := context.WithCancel(ctx)
	l := &textbookLocker{textbook: t, closeNodes: closeNodes}
	for i, n := range nodes {
		dial := func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", n.Addr) }
		if t.simulated {
			dialNode := harness.Dialer(ctx)
			dial = func(ctx context.Context) (net.Conn, error) { return dialNode(ctx, i+1) }
		}
		if t.mistake == neverReconnects {
			dial = dialOnce(dial)
		}
		l.nodes = append(l.nodes, &textbookNode{dial: dial, open: open, keepsConnection: t.variant == oneConnection})
	}

	reachable := slices.DeleteFunc(slices.Clone(l.nodes), func(n *textbookNode) bool { return n.connect(ctx) != nil })
	switch {
	case t.mistake == quorumOfReachable:
		l.nodes = reachable
	case t.mistake == dropsUnreachable:
		for _, n := range l.nodes {
			if !slices.Contains(reachable, n) {
				n.dial = func(context.Context) (net.Conn, error) { return nil, errors.New("dropped") }
			}
		}
	case t.variant == needsQuorumToStart && len(reachable) < quorum.Majority(len(nodes)):
		closeNodes()
		return nil, errors.New("too few nodes are up")
	}
	return l, nil
}

type textbookLocker struct {
	textbook
	nodes      []*textbookNode
	closeNodes context.CancelFunc
}

func (l *textbookLocker) Close() error {
	l.closeNodes()
	return nil
}

// A request asks one node, and reports whether the node agreed.
type request func(ctx context.Context, node int) (bool, error)

// votes holds the vote of each node.
type votes []quorum.Vote

func (v votes) count(kind quorum.Vote) (n int) {
	for _, vote := range v {
		if vote == kind {
			n++
		}
	}
	return n
}

// askAll sends a request to every node. It waits for all of them to answer or time out, so that a
// later delete cannot overtake a SET.
func (l *textbookLocker) askAll(ctx context.Context, send request) votes {
	if l.simulated {
		time.Sleep(time.Microsecond) // otherwise a request would arrive at the instant of the previous call's result
	}

	all := make(votes, len(l.nodes))
	ask := func(ctx context.Context, node int) quorum.Vote {
		switch agreed, err := send(ctx, node); {
		case err != nil:
			all[node] = quorum.Fault
		case agreed:
			all[node] = quorum.Yes
		default:
			all[node] = quorum.No
		}
		return all[node]
	}

	if l.mistake == sequential {
		for node := range l.nodes {
			ask(ctx, node)
		}
		return all
	}

	ctx, cancel := context.WithTimeout(ctx, l.nodeTimeout)
	defer cancel()
	var pending sync.WaitGroup
	pending.Add(len(l.nodes))
	quorum.Call(ctx, len(l.nodes), quorum.Majority(len(l.nodes)), func(ctx context.Context, node int) (struct{}, quorum.Vote) {
		defer pending.Done()
		return struct{}{}, ask(ctx, node)
	}, nil)
	pending.Wait()
	return all
}

// isWon reports whether enough nodes have agreed.
func (l *textbookLocker) isWon(v votes) bool {
	if l.habit == failsAtError && v.count(quorum.Fault) > 0 {
		return false
	}

	need := quorum.Majority(len(l.nodes))
	switch l.mistake {
	case smallQuorum:
		need--
	case largeQuorum:
		need++
	case majorityOfAnswers:
		need = (v.count(quorum.Yes)+v.count(quorum.No))/2 + 1
	default:
	}
	return v.count(quorum.Yes) >= need
}

// deadline returns the end of the validity of a round that began at start.
func (l *textbookLocker) deadline(start time.Time, ttl time.Duration) time.Time {
	drift := ttl/100 + 2*time.Millisecond
	if l.mistake == noDrift || l.variant == padsKeys {
		drift = 0
	}
	return start.Add(ttl - drift)
}

// milliseconds returns the TTL as the lock sends it to a node.
func (l *textbookLocker) milliseconds(ttl time.Duration, roundsDown bool) string {
	switch {
	case roundsDown:
		ttl = ttl.Truncate(time.Second)
	case l.variant == padsKeys:
		ttl += ttl / 50
	case l.variant == roundsUp:
		ttl = (ttl + time.Second - 1).Truncate(time.Second)
	}
	return strconv.FormatInt(ttl.Milliseconds(), 10)
}

func (l *textbookLocker) ping(ctx context.Context, node int) (bool, error) {
	return l.nodes[node].do(ctx, "PING")
}

func (l *textbookLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	lock := &textbookLock{textbookLocker: l, name: name, token: rand.Text()}
	if l.mistake == sharedToken {
		lock.token = "locked"
	}
	if l.habit == hasOwnTTL {
		ttl = min(ttl, 2*time.Second)
	}
	if l.habit == pingsFirst && !l.isWon(l.askAll(ctx, l.ping)) {
		return nil, errors.New("too few nodes are up")
	}

	start := time.Now()
	set := func(ctx context.Context, node int) (bool, error) { return lock.set(ctx, l.nodes[node], ttl) }
	v := l.askAll(ctx, set)
	for l.habit == retriesWithToken && v.count(quorum.Fault) > 0 && ctx.Err() == nil {
		v = l.askAll(ctx, set)
	}
	if l.mistake == noElapsedInAcquire {
		start = time.Now()
	}
	lock.until = l.deadline(start, ttl)
	if l.isWon(v) && (lock.Remaining() > 0 || l.mistake == grantsWithoutValidity) {
		return lock, nil
	}

	lock.rollBack(ctx, v)
	if v.count(quorum.No) > 0 {
		return nil, driver.ErrHeld
	}
	return nil, errors.New("no quorum")
}

type textbookLock struct {
	*textbookLocker
	name, token string
	until       time.Time
}

func (l *textbookLock) Remaining() time.Duration { return time.Until(l.until) }

func (l *textbookLock) set(ctx context.Context, n *textbookNode, ttl time.Duration) (bool, error) {
	px := l.milliseconds(ttl, l.mistake == roundsDownInAcquire)
	switch {
	case l.habit == retriesWithToken:
		return n.do(ctx, "EVAL", reentrantScript, "1", l.name, l.token, px)
	case l.mistake == noTTL:
		return n.do(ctx, "SET", l.name, l.token, "NX")
	case l.mistake == separateExpiry:
		if isSet, err := n.do(ctx, "SETNX", l.name, l.token); !isSet {
			return false, err
		}
		return n.do(ctx, "PEXPIRE", l.name, px)
	case l.mistake == waitersRenew:
		return n.do(ctx, "EVAL", renewingScript, "1", l.name, l.token, px)
	case l.variant == scriptedExpiry:
		return n.do(ctx, "EVAL", acquireScript, "1", l.name, l.token, px)
	}
	return n.do(ctx, "SET", l.name, l.token, "NX", "PX", px)
}

// rollBack deletes the keys of a failed attempt, once.
func (l *textbookLock) rollBack(ctx context.Context, set votes) {
	if l.mistake == noRollback {
		return
	}
	l.askAll(ctx, func(ctx context.Context, node int) (bool, error) {
		if l.mistake == rollbackWhereAnswered && set[node] == quorum.Fault {
			return false, nil
		}
		return l.delete(ctx, node)
	})
}

func (l *textbookLock) delete(ctx context.Context, node int) (bool, error) {
	n := l.nodes[node]
	switch {
	case l.mistake == plainDelete:
		return n.do(ctx, "DEL", l.name)
	case l.variant == uncachedDelete:
		unknownDigest := strings.Repeat("0", 40)
		_, err := n.do(ctx, "EVALSHA", unknownDigest, "1", l.name, l.token)
		if !strings.HasPrefix(err.Error(), "NOSCRIPT") {
			return false, err
		}
	}
	return n.do(ctx, "EVAL", deleteScript, "1", l.name, l.token)
}

func (l *textbookLock) Release(ctx context.Context) error {
	if !l.isWon(l.askAll(ctx, l.delete)) {
		return errors.New("not released")
	}
	return nil
}

func (l *textbookLock) Extend(ctx context.Context, ttl time.Duration) error {
	if l.variant == checksValidity && l.Remaining() <= 0 {
		return errors.New("expired")
	}

	start := time.Now()
	px := l.milliseconds(ttl, l.mistake == roundsDownInExtend)
	v := l.askAll(ctx, func(ctx context.Context, node int) (bool, error) {
		switch n := l.nodes[node]; l.mistake {
		case overwritingExtension:
			return n.do(ctx, "SET", l.name, l.token, "PX", px)
		case noTTL:
			return n.do(ctx, "EVAL", checkScript, "1", l.name, l.token)
		case extendsBySeconds:
			return n.do(ctx, "EVAL", strings.ReplaceAll(extendScript, "PEXPIRE", "EXPIRE"), "1", l.name, l.token, px)
		default:
			return n.do(ctx, "EVAL", extendScript, "1", l.name, l.token, px)
		}
	})
	if !l.isWon(v) && l.mistake != extendAlwaysSucceeds {
		if l.mistake == renewsAfterFailure {
			l.until = l.deadline(start, ttl)
		}
		if l.habit == givesUpAtFailure {
			l.until = start
		}
		return errors.New("not extended")
	}

	if l.mistake == noElapsedInExtend {
		start = time.Now()
	}
	if l.habit != keepsFirstValidity {
		l.until = l.deadline(start, ttl)
	}
	return nil
}
