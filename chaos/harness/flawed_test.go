package harness_test

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/harness"
	"github.com/quorumlock/redlock/internal/wait"
)

// flaws are the bugs of a small Redlock implementation. The zero value is a correct lock.
type flaws struct {
	noNX                   bool
	noExpiry               bool
	deletesAnyKey          bool
	nodes                  int           // use only this many nodes; 0 means all
	skipsNodes             int           // the number of nodes before the first one that the lock uses
	quorum                 int           // 0 means a majority
	claimsTooMuch          time.Duration // added to the validity that the lock reports
	constantFences         bool
	extendsLocally         bool
	extendsAnyKey          bool
	failedExtendDeletes    bool          // Extend fails and deletes the keys, but Remaining does not change
	failedExtendRenews     bool          // Extend fails, but Remaining reports a new validity
	cannotExtend           bool          // not a bug: Extend slowly gives the lock up
	givesUpAtError         bool          // not a safety bug: one failed Extend gives the lock up
	failedExtends          int           // not a bug: each lock's first calls of Extend fail
	slowStart, slowRelease time.Duration // not bugs: delays before an attempt and after a release
	slowExtend             time.Duration // delays the result of failedExtendDeletes
	latency                time.Duration // not a bug: a delay before and after each command
}

func (f flaws) driver(ctx context.Context, nodes []driver.Node) (driver.Locker, error) {
	if f.nodes == 0 {
		f.nodes = len(nodes)
	}
	if f.quorum == 0 {
		f.quorum = f.nodes/2 + 1
	}
	return &flawedLocker{f, harness.Dialer(ctx)}, nil
}

type flawedLocker struct {
	flaws
	dial func(ctx context.Context, node int) (net.Conn, error)
}

func (l *flawedLocker) Close() error { return nil }

func (l *flawedLocker) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	if err := wait.For(ctx, l.slowStart); err != nil {
		return nil, err
	}
	lock := &flawedLock{flawedLocker: l, name: name, token: rand.Text(), until: time.Now().Add(ttl*98/100 + l.claimsTooMuch)}
	set := []string{"SET", name, lock.token}
	if !l.noNX {
		set = append(set, "NX")
	}
	if !l.noExpiry {
		set = append(set, "PX", strconv.FormatInt(ttl.Milliseconds(), 10))
	}
	if l.sendToAll(ctx, set...) < l.quorum {
		lock.deleteOwnKeys(ctx)
		return nil, driver.ErrHeld
	}
	return lock, nil
}

// flawedNodeTimeout exceeds the delay of the scenario slow-replies. With an equal value, the scheduler
// would decide whether a reply is in time.
const flawedNodeTimeout = 25 * time.Millisecond

// sendToAll sends a command to each node in turn, and counts the nodes that reply OK.
func (l *flawedLocker) sendToAll(ctx context.Context, command ...string) (ok int) {
	time.Sleep(l.latency)
	defer time.Sleep(l.latency)
	for node := 1; node <= l.nodes; node++ {
		conn, err := l.dial(ctx, l.skipsNodes+node)
		if err != nil {
			continue
		}
		timeout := time.AfterFunc(flawedNodeTimeout, func() { _ = conn.Close() })
		_, _ = conn.Write(encode(command))
		if reply, _ := bufio.NewReader(conn).ReadString('\n'); reply == "+OK\r\n" {
			ok++
		}
		timeout.Stop()
		_ = conn.Close()
	}
	return ok
}

type flawedLock struct {
	*flawedLocker
	name, token string
	until       time.Time
	extends     int // the number of calls of Extend
}

func (l *flawedLock) Remaining() time.Duration { return time.Until(l.until) }

func (l *flawedLock) Fence() int64 {
	if l.constantFences {
		return 7
	}
	return 0
}

func (l *flawedLock) Extend(ctx context.Context, ttl time.Duration) error {
	until, px := time.Now().Add(ttl*98/100+l.claimsTooMuch), strconv.FormatInt(ttl.Milliseconds(), 10)
	owned := `redis.call("GET", KEYS[1]) == ARGV[1]`
	if l.extendsAnyKey {
		owned = `redis.call("EXISTS", KEYS[1]) == 1`
	}
	script := "if " + owned + ` then return redis.call("SET", KEYS[1], ARGV[1], "PX", ARGV[2]) end return 0`
	l.extends++
	switch {
	case l.extends <= l.failedExtends:
		return errors.New("try again")
	case l.failedExtendDeletes:
		l.deleteOwnKeys(ctx)
		time.Sleep(l.slowExtend)
		return errors.New("not extended")
	case l.failedExtendRenews:
		time.Sleep(l.latency)
		l.until = until
		return errors.New("not extended")
	case l.cannotExtend:
		l.until = time.Time{}
		l.deleteOwnKeys(ctx)
		time.Sleep(ttl / 4)
		return errors.New("gave up")
	case l.noExpiry, !l.extendsLocally && l.sendToAll(ctx, "EVAL", script, "1", l.name, l.token, px) < l.quorum:
		if l.givesUpAtError {
			l.until = time.Time{}
		}
		return errors.New("not extended")
	}
	l.until = until
	return nil
}

func (l *flawedLock) Release(ctx context.Context) error {
	if l.deletesAnyKey {
		l.sendToAll(ctx, "DEL", l.name)
	} else {
		l.deleteOwnKeys(ctx)
	}
	return wait.For(ctx, l.slowRelease)
}

func (l *flawedLock) deleteOwnKeys(ctx context.Context) {
	l.sendToAll(ctx, "EVAL", `if redis.call("GET", KEYS[1]) == ARGV[1] then redis.call("DEL", KEYS[1]) end return 0`, "1", l.name, l.token)
}
