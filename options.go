package redlock

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/internal/lease"
	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/internal/retry"
	"github.com/quorumlock/redlock/internal/token"
	"github.com/quorumlock/redlock/node"
)

// Limits of arguments and options. A limit on everything keeps a mistake from
// growing into memory or into years.
const (
	MaxName  = 1024                      // bytes of a lock's name, without KeyPrefix; it must not end in " (waiting)"
	MaxTTL   = 10 * 365 * 24 * time.Hour // of a TTL
	MaxOwner = token.MaxOwner            // bytes of an owner
	MaxNodes = 64                        // nodes of a client
)

// MaxLocalDelay limits how long a busy client waits beyond Options.NodeTimeout, both
// to start an acquisition attempt and to complete a round. After that the call fails
// with [ErrOverloaded].
const MaxLocalDelay = 10 * time.Second

// Options tune a [Client]. The zero value, like nil, means all defaults. The
// client copies them.
type Options struct {
	// NodeTimeout limits how long a node may take to answer one command. Set it
	// above the round-trip time, and well below every TTL in use; the Redlock page
	// suggests 5-50 ms. For Redis nodes it excludes the time that the command or its
	// reply waits inside this process, which [MaxLocalDelay] limits instead.
	// At least 1 ms. Default 50 ms.
	NodeTimeout time.Duration

	// ConnectTimeout bounds making a connection: dial, TLS, HELLO, AUTH,
	// SELECT. Connecting goes on apart from attempts, so it may be far longer
	// than NodeTimeout, and must not be shorter. It also bounds how long an
	// acquisition, an extension or a release waits that finds fewer nodes
	// connected than a quorum. Default 5 s, or NodeTimeout if that is more.
	ConnectTimeout time.Duration

	// TCPKeepAlive is how long a connection to a Redis master may be silent
	// until the system asks whether the other end is still there, which also
	// keeps NATs and balancers from forgetting it: the common ones do after 4
	// minutes and more. Negative: never. Default 30 s. It does not matter for
	// a caller's own Dialer.
	//
	// After a sixth of it, or 5 s if it is negative, the server must answer a
	// PING before the connection is used again, which costs a round trip.
	TCPKeepAlive time.Duration

	// Drift is the allowance for clock rates; nil means [DefaultDrift]. All
	// clients of one lock may differ in it: each guards only itself.
	Drift *Drift

	// StopMargin is the time before its end at which a lock counts as lost, so
	// that its holder can still stop while nobody else can get in. An
	// acquisition with no more validity left than this has failed. Default: a
	// tenth of the TTL, at most 1 s.
	StopMargin time.Duration

	// MinHold is how long a lock keeps others out, counted from its acquisition,
	// also if it is released before: the release then leaves a mark on the nodes,
	// with " (finished)" after the owner, that runs out by itself. It is for jobs
	// that may be over before another server's timer fires. The release succeeds as
	// ever, and nothing is lost; it needs a quorum of nodes that carry it out, or
	// others may get in sooner. A lock whose holder dies keeps them out for its TTL.
	// It may exceed the TTL. Default 0. See [HoldAtLeast].
	MinHold time.Duration

	// RetryMin and RetryMax bound the random wait of Acquire between attempts:
	// uniform from RetryMin to a window that doubles from 2 * RetryMin to
	// RetryMax, and is RetryMax at once when timeouts have left no quorum
	// twice in a row. RetryMin is at least 1 ms. Defaults 10 ms, and 1 s or
	// twice RetryMin if that is more. RetryMax also bounds the waits of
	// TryAcquire when it settles a split.
	RetryMin, RetryMax time.Duration

	// Polling makes Acquire ask all nodes again and again, after random waits. By default
	// callers that wait for the same lock queue: those of one client in memory, and clients
	// on one of the nodes, which tells the next when the lock is released. So they get it in
	// the order in which they came, and the nodes get few commands. Polling is for locks that
	// many clients of other libraries wait for, which tell nobody of a release. Where no
	// node can queue, and with SkipHeld or Attempts, Acquire asks again by itself.
	Polling bool

	// Attempts is how often Acquire tries, each time as TryAcquire does, before
	// it gives up with the last attempt's error; 0 means until ctx ends.
	Attempts int

	// WaitLimit bounds how long an acquisition may wait for the lock, for
	// connections too, apart from its context, which also bounds the work of Do.
	// After it the acquisition fails as its last attempt did: with ErrHeld or
	// ErrNoQuorum. 0 means that only the context bounds it. See [WaitAtMost].
	WaitLimit time.Duration

	// SkipHeld makes Acquire and Do return ErrHeld as soon as it is certain that
	// another holds the lock, while they go on waiting for nodes that are out of
	// reach. See the function [SkipHeld].
	SkipHeld bool

	// ReleaseOnShutdown makes [Client.Shutdown] release the lock, if Acquire or
	// TryAcquire returned it and it is still held. Only where nothing is done
	// under it any more when Shutdown is called.
	ReleaseOnShutdown bool

	// KeyPrefix is put before every name to make the key. All clients of a
	// lock need the same. Note that prefix "a:" with name "b" and prefix "a"
	// with name ":b" are the same key. Up to MaxName bytes. Default "": the
	// same keys as other Redlock clients use.
	KeyPrefix string

	// Fencing gives every lock a number, [Lock.Fence], by which a store can refuse
	// writers that have lost the lock. All clients of a lock should have it: one without
	// it gets no number, and keeps others out as ever. A node then needs one more key,
	// of at most 300 kB and without an expiry: KeyPrefix and "redlock:fences", which is no
	// name for a lock any more. An acquisition costs the servers more time, and a
	// second round trip where contenders or clocks that differ come in between.
	Fencing bool

	// Owner says who holds, for people; it is part of the value in Redis and
	// decides nothing. Up to MaxOwner bytes of printable text. Default
	// host:pid.
	Owner string

	// KeepAlive is what [Client.Do] and [Client.TryDo] use, and
	// [Lock.KeepAlive] for fields that are zero.
	KeepAlive KeepAliveOptions

	// Clock measures elapsed time. Default: [clock.System]. With Fencing it may also
	// tell the time of day, see [clock.Wall], on which no lock's validity depends.
	Clock clock.Clock

	// Trace is told what happens; nil means nobody is.
	Trace *Trace
}

// Validate returns an error that wraps [ErrInvalid] and names the field, its
// value and the rule that it breaks, or nil. Zero fields stand for their
// defaults.
func (o *Options) Validate() error {
	_, err := o.complete()
	return err
}

// A CallOption changes a copy of the client's Options for one call. What several
// calls of a client share, such as its connections, cannot be changed: a call that
// tries to fails with ErrInvalid.
type CallOption func(*Options)

// with returns the options of a call, o itself if it changes none.
func (o *Options) with(call []CallOption) (*Options, error) {
	if len(call) == 0 {
		return o, nil
	}
	c := *o
	c.Clock, c.Trace = nil, nil
	drift := *o.Drift
	c.Drift = &drift
	for _, change := range call {
		if change != nil {
			change(&c)
		}
	}
	if err := o.checkShared(&c); err != nil {
		return nil, err
	}
	c.Clock, c.Trace = o.Clock, o.Trace
	c, err := c.complete()
	return &c, err
}

// checkShared returns an error if the options c of a call change what all calls of the
// client share.
func (o *Options) checkShared(c *Options) error {
	changed := ""
	switch {
	case c.ConnectTimeout != o.ConnectTimeout:
		changed = "ConnectTimeout"
	case c.TCPKeepAlive != o.TCPKeepAlive:
		changed = "TCPKeepAlive"
	case c.KeyPrefix != o.KeyPrefix:
		changed = "KeyPrefix"
	case c.Fencing != o.Fencing:
		changed = "Fencing"
	case c.Clock != nil:
		changed = "Clock"
	case c.Trace != nil:
		changed = "Trace"
	default:
		return nil
	}
	return fmt.Errorf("redlock: %w: Options.%s is changed for one call, want it the same for all calls of a client", ErrInvalid, changed)
}

// SkipHeld makes [Client.Acquire] or [Client.Do] return ErrHeld as soon as it is certain
// that another holds the lock, and wait otherwise: for nodes that are out of reach, and
// for the end of a split among contenders. It is for jobs that several servers start at
// the same time, of which one must run also if the nodes are away at that moment.
//
// A token on a quorum of nodes may be that of an attempt about to fail. So the holder
// is looked for again after 1 to 1.5 times NodeTimeout, and ErrHeld is returned if the
// same token is there. If not, the lock is acquired: a job that may be shorter than
// that, or whose servers' timers may differ by more than it takes, needs
// [Options.MinHold] or a record in its store, or it may run twice. Each look counts as
// one of Options.Attempts.
//
// Without SkipHeld, and with a context or [WaitAtMost] for as long as it makes sense,
// the servers that were not first take over if the holder crashes.
func SkipHeld() CallOption { return func(o *Options) { o.SkipHeld = true } }

// HoldAtLeast sets Options.MinHold for one call.
func HoldAtLeast(d time.Duration) CallOption { return func(o *Options) { o.MinHold = d } }

// WaitAtMost sets Options.WaitLimit for one call.
func WaitAtMost(d time.Duration) CallOption { return func(o *Options) { o.WaitLimit = d } }

// complete returns o with its defaults filled in, or why it cannot be used.
func (o *Options) complete() (Options, error) {
	var c Options
	if o != nil {
		c = *o
	}
	setDefault(&c.NodeTimeout, 50*time.Millisecond)
	setDefault(&c.ConnectTimeout, max(5*time.Second, c.NodeTimeout))
	setDefault(&c.TCPKeepAlive, 30*time.Second)
	setDefault(&c.RetryMin, 10*time.Millisecond)
	setDefault(&c.RetryMax, max(time.Second, 2*c.RetryMin))
	drift := DefaultDrift()
	if c.Drift != nil {
		drift = *c.Drift // the caller may change it
	}
	c.Drift = &drift
	if c.Owner == "" {
		c.Owner = defaultOwner()
	}
	if c.Clock == nil {
		c.Clock = clock.System()
	}
	if c.Trace == nil {
		c.Trace = &Trace{}
	}
	return c, c.check()
}

func setDefault(field *time.Duration, d time.Duration) {
	if *field == 0 {
		*field = d
	}
}

func defaultOwner() string {
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "unknown-host"
	}
	pid := ":" + strconv.Itoa(os.Getpid())
	return host[:min(len(host), MaxOwner-len(pid))] + pid
}

func (o *Options) check() error {
	for _, d := range []struct {
		field string
		value time.Duration
	}{
		{"NodeTimeout", o.NodeTimeout}, {"ConnectTimeout", o.ConnectTimeout}, {"TCPKeepAlive", o.TCPKeepAlive},
		{"StopMargin", o.StopMargin}, {"MinHold", o.MinHold}, {"RetryMin", o.RetryMin}, {"RetryMax", o.RetryMax},
	} {
		if d.value > MaxTTL { // sums of durations must not overflow
			return invalidOption(d.field, d.value, fmt.Sprintf("at most %v", MaxTTL))
		}
	}
	switch {
	case o.NodeTimeout < time.Millisecond:
		return invalidOption("NodeTimeout", o.NodeTimeout, "at least 1ms")
	case o.ConnectTimeout < o.NodeTimeout:
		return invalidOption("ConnectTimeout", o.ConnectTimeout, fmt.Sprintf("at least NodeTimeout, which is %v", o.NodeTimeout))
	case o.StopMargin < 0:
		return invalidOption("StopMargin", o.StopMargin, "at least 0")
	case o.MinHold < 0:
		return invalidOption("MinHold", o.MinHold, "at least 0")
	case o.RetryMin < time.Millisecond:
		return invalidOption("RetryMin", o.RetryMin, "at least 1ms")
	case o.RetryMax < o.RetryMin:
		return invalidOption("RetryMax", o.RetryMax, fmt.Sprintf("at least RetryMin, which is %v", o.RetryMin))
	case o.WaitLimit < 0:
		return invalidOption("WaitLimit", o.WaitLimit, "at least 0")
	case o.Attempts < 0:
		return invalidOption("Attempts", o.Attempts, "at least 0")
	case len(o.KeyPrefix) > MaxName:
		return invalidOption("KeyPrefix", quote.Name(o.KeyPrefix), fmt.Sprintf("at most %d bytes", MaxName))
	case len(o.Owner) > MaxOwner:
		return invalidOption("Owner", quote.Name(o.Owner), fmt.Sprintf("at most %d bytes", MaxOwner))
	case !quote.Printable(o.Owner):
		return invalidOption("Owner", quote.Name(o.Owner), "printable UTF-8 text")
	}
	if err := o.Drift.Validate(); err != nil {
		return fmt.Errorf("redlock: %w", err)
	}
	return o.KeepAlive.check()
}

func invalidOption(field string, value any, rule string) error {
	return fmt.Errorf("redlock: %w: Options.%s is %v, want %s", ErrInvalid, field, value, rule)
}

// terms checks a TTL and rounds it down to milliseconds, the resolution of the nodes.
// Rounding up would promise time that the nodes were not asked for.
func (o *Options) terms(ttl time.Duration) (lease.Terms, error) {
	if ttl < time.Millisecond || ttl > MaxTTL {
		hint := ""
		if ttl > 0 && ttl < time.Microsecond {
			hint = "; a bare number is nanoseconds: write 30*time.Second"
		}
		return lease.Terms{}, fmt.Errorf("redlock: %w: TTL %v, want 1ms to %v%s", ErrInvalid, ttl, MaxTTL, hint)
	}
	sent := ttl.Truncate(time.Millisecond)
	drift, err := o.Drift.For(sent)
	if err != nil {
		return lease.Terms{}, fmt.Errorf("redlock: %w", err)
	}
	t := lease.Terms{TTL: sent, RenewTTL: sent, Drift: drift, Margin: cmp.Or(o.StopMargin, min(sent/10, time.Second))}
	if t.Window() <= 0 {
		return lease.Terms{}, fmt.Errorf("redlock: %w: TTL %v, want more than drift %v plus StopMargin %v", ErrInvalid, ttl, t.Drift, t.Margin)
	}
	return t, nil
}

func (o *Options) retryPolicy(wait bool) retry.Policy {
	return retry.Policy{
		Wait: wait, Polling: o.Polling, SkipHeld: o.SkipHeld, Attempts: o.Attempts,
		RetryMin: o.RetryMin, RetryMax: o.RetryMax, NodeTimeout: o.NodeTimeout,
	}
}

// key returns the key of a lock on the nodes.
func (o *Options) key(name string) string { return o.KeyPrefix + name }

func (o *Options) checkName(name string) error {
	if o.Fencing && name == lockkey.CountersName {
		return fmt.Errorf("redlock: %w: name %q, which Options.Fencing needs for itself", ErrInvalid, name)
	}
	if strings.HasSuffix(name, node.QueueSuffix) {
		return fmt.Errorf("redlock: %w: name %s ends in %q, which is kept for those that wait for another lock", ErrInvalid, quote.Name(name), node.QueueSuffix)
	}
	if name == "" || len(name) > MaxName {
		return fmt.Errorf("redlock: %w: name of %d bytes, want 1 to %d", ErrInvalid, len(name), MaxName)
	}
	return nil
}
