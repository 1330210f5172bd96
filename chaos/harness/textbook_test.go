package harness_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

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
)

const (
	deleteScript = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`
	extendScript = `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("PEXPIRE", KEYS[1], ARGV[2]) end return 0`
	checkScript  = `if redis.call("GET", KEYS[1]) == ARGV[1] then return 1 end return 0`
)

// A textbook is a Redlock that follows the published algorithm, except for one mistake. It has no
// retries and no background cleanup.
type textbook struct {
	mistake        mistake
	nodeTimeout    time.Duration
	checksValidity bool // not a mistake: Extend fails at once if the lock has expired
	simulated      bool // the nodes are those of [harness.Simulate]
}

func (t textbook) driver(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
	l := &textbookLocker{textbook: t}
	for i, n := range nodes {
		// Only a request's context limits its time.
		o := &redis.Options{Addr: n.Addr, ContextTimeoutEnabled: true, ReadTimeout: -1, WriteTimeout: -1, MaxRetries: -1, DialerRetries: 1}
		if t.simulated {
			dial := harness.Dialer(ctx)
			o.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, i+1) }
		}
		l.nodes = append(l.nodes, redis.NewClient(o))
	}
	return l, nil
}

type textbookLocker struct {
	textbook
	nodes []*redis.Client
}

func (l *textbookLocker) Close() (err error) {
	for _, n := range l.nodes {
		err = errors.Join(err, n.Close())
	}
	return err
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
	if l.mistake == noDrift {
		drift = 0
	}
	return start.Add(ttl - drift)
}

func (l *textbookLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	lock := &textbookLock{textbookLocker: l, name: name, token: rand.Text()}
	set := redis.SetArgs{Mode: "NX", TTL: ttl}
	if l.mistake == noTTL {
		set.TTL = 0
	}

	start := time.Now()
	v := l.askAll(ctx, func(ctx context.Context, node int) (bool, error) {
		err := l.nodes[node].SetArgs(ctx, name, lock.token, set).Err()
		if errors.Is(err, redis.Nil) {
			return false, nil
		}
		return err == nil, err
	})
	if l.mistake == noElapsedInAcquire {
		start = time.Now()
	}
	lock.until = l.deadline(start, ttl)
	if l.isWon(v) && lock.Remaining() > 0 {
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
	if l.mistake == plainDelete {
		deleted, err := l.nodes[node].Del(ctx, l.name).Result()
		return deleted == 1, err
	}
	return l.nodes[node].Eval(ctx, deleteScript, []string{l.name}, l.token).Bool()
}

func (l *textbookLock) Release(ctx context.Context) error {
	if !l.isWon(l.askAll(ctx, l.delete)) {
		return errors.New("not released")
	}
	return nil
}

func (l *textbookLock) Extend(ctx context.Context, ttl time.Duration) error {
	if l.checksValidity && l.Remaining() <= 0 {
		return errors.New("expired")
	}

	start := time.Now()
	v := l.askAll(ctx, func(ctx context.Context, node int) (bool, error) {
		switch n := l.nodes[node]; l.mistake {
		case overwritingExtension:
			err := n.Set(ctx, l.name, l.token, ttl).Err()
			return err == nil, err
		case noTTL:
			return n.Eval(ctx, checkScript, []string{l.name}, l.token).Bool()
		default:
			return n.Eval(ctx, extendScript, []string{l.name}, l.token, ttl.Milliseconds()).Bool()
		}
	})
	if !l.isWon(v) {
		return errors.New("not extended")
	}

	if l.mistake == noElapsedInExtend {
		start = time.Now()
	}
	l.until = l.deadline(start, ttl)
	return nil
}
