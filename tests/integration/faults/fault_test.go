package faults_test

import (
	"slices"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

// Timeouts and delays that all cells share.
const (
	nodeTimeout    = 400 * time.Millisecond
	connectTimeout = 3 * time.Second // used only by the connect operation
	retryMax       = 100 * time.Millisecond
	retryFor       = 4 * nodeTimeout       // three tries can fail before a dead connection is replaced
	longDelay      = nodeTimeout * 3 / 2   // a delay that exceeds nodeTimeout
	firstRedial    = 30 * time.Millisecond // the longest backoff after one failed dial
	shortDelay     = 20 * time.Millisecond
)

// An effect is the result of a fault for one command or dial, as the client sees it.
type effect int

const (
	harmless effect = iota // answered in time
	slow                   // answered after nodeTimeout, within connectTimeout
	silent                 // not answered in time
	broken                 // failed at once, without an answer
	refused                // answered with an error reply
)

func (e effect) String() string {
	return [...]string{"harmless", "slow", "silent", "broken", "refused"}[e]
}

// A fault is a proxy fault together with its expected effects.
type fault struct {
	name string
	proxy.Fault
	sever bool // also reset the open connections

	command    effect // effect on a command over an open connection
	connecting effect // effect on a dial and its handshake

	delay   time.Duration // latency that a harmless fault adds to a reply
	lingers time.Duration // how long delayed data may still arrive after the fault is removed
	repeats bool          // a command may be executed again, long after it was answered
}

// isConnectionLevel reports whether the fault affects whole connections instead of single commands.
func (f *fault) isConnectionLevel() bool { return f.Kind == proxy.Refuse || f.Kind == "" }

// reversible reports whether an affected command can still succeed if the fault is removed at once.
func (f *fault) reversible() bool {
	// NOSCRIPT is retried with EVAL.
	return f.Kind == proxy.Hold || f.Kind == proxy.Refuse && f.sever || f.Reply == "NOSCRIPT"
}

// isConfig reports whether the fault is an error reply that the client treats as permanent.
func (f *fault) isConfig() bool { return f.Reply == "NOPERM" || f.Reply == "MOVED" }

// isRetried reports whether Options.RetryFor applies to a call that the fault leaves without a quorum.
// It does not apply to error replies that need an operator.
func (f *fault) isRetried() bool {
	return f.Kind != proxy.ErrorReply || slices.Contains([]string{"LOADING", "READONLY", "CLUSTERDOWN", "NOSCRIPT"}, f.Reply)
}

// endsConnections reports whether the fault is an error reply that makes the client reconnect,
// because the address may lead to a new master.
func (f *fault) endsConnections() bool { return f.Reply == "READONLY" || f.Reply == "MOVED" }

// onlyDelays reports whether every command still gets its reply while the fault is active.
func (f *fault) onlyDelays() bool {
	return f.Kind == proxy.Latency || f.Kind == proxy.LateDeliver || f.slowOnlyInBulk()
}

// slowOnlyInBulk reports whether the fault limits throughput, so that only long messages time out.
func (f *fault) slowOnlyInBulk() bool {
	return f.connecting == silent && (f.Kind == proxy.Bandwidth || f.Kind == proxy.Slice)
}

// counts returns the proxy counters that increase when the fault acts.
func (f *fault) counts() []proxy.Kind {
	var kinds []proxy.Kind
	if f.Kind != "" {
		kinds = append(kinds, f.Kind)
	}
	if f.sever {
		kinds = append(kinds, proxy.Reset)
	}
	return kinds
}

var faults = append([]fault{
	{name: "latency-below", Fault: proxy.Fault{Kind: proxy.Latency, Min: shortDelay / 2, Max: shortDelay}, delay: 2 * shortDelay},
	{name: "latency-request", Fault: proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToServer, Min: longDelay}, command: silent, connecting: slow, lingers: longDelay},
	{name: "latency-reply", Fault: proxy.Fault{Kind: proxy.Latency, Direction: proxy.ToClient, Min: longDelay}, command: silent, connecting: slow, lingers: longDelay},
	{name: "bandwidth", Fault: proxy.Fault{Kind: proxy.Bandwidth, Rate: 20_000}, delay: 100 * time.Millisecond},
	{name: "bandwidth-slow", Fault: proxy.Fault{Kind: proxy.Bandwidth, Rate: 200}, command: silent, connecting: silent, lingers: 1500 * time.Millisecond},
	{name: "slice", Fault: proxy.Fault{Kind: proxy.Slice, Size: 40, Max: time.Millisecond}, delay: 100 * time.Millisecond},
	{name: "slice-slow", Fault: proxy.Fault{Kind: proxy.Slice, Size: 16, Min: nodeTimeout / 4}, command: silent, connecting: silent, lingers: 4 * nodeTimeout},
	{name: "blackhole", Fault: proxy.Fault{Kind: proxy.Blackhole}, command: silent, connecting: silent},
	{name: "blackhole-request", Fault: proxy.Fault{Kind: proxy.Blackhole, Direction: proxy.ToServer}, command: silent, connecting: silent},
	{name: "blackhole-reply", Fault: proxy.Fault{Kind: proxy.Blackhole, Direction: proxy.ToClient}, command: silent, connecting: silent},
	{name: "hold", Fault: proxy.Fault{Kind: proxy.Hold}, command: silent, connecting: silent, lingers: shortDelay},
	{name: "refuse", Fault: proxy.Fault{Kind: proxy.Refuse}, connecting: broken},
	{name: "refuse-sever", Fault: proxy.Fault{Kind: proxy.Refuse}, sever: true, command: broken, connecting: broken},
	{name: "sever", sever: true},
	{name: "drop-request", Fault: proxy.Fault{Kind: proxy.DropRequest}, command: silent, connecting: silent},
	{name: "drop-reply", Fault: proxy.Fault{Kind: proxy.DropReply}, command: silent, connecting: silent},
	{name: "eof-after-apply", Fault: proxy.Fault{Kind: proxy.EOFAfterApply}, command: broken, connecting: broken},
	{name: "cut", Fault: proxy.Fault{Kind: proxy.Cut}, connecting: broken},
	{name: "reset", Fault: proxy.Fault{Kind: proxy.Reset}, command: broken, connecting: broken},
	{name: "late-deliver", Fault: proxy.Fault{Kind: proxy.LateDeliver, Min: longDelay}, command: silent, connecting: slow, lingers: longDelay},
	{name: "duplicate", Fault: proxy.Fault{Kind: proxy.Duplicate}},
	{name: "duplicate-late", Fault: proxy.Fault{Kind: proxy.Duplicate, Min: longDelay}, lingers: longDelay, repeats: true},
}, errorReplies()...)

// errorReplies returns a fault for each common Redis error, and a fault with an unknown error.
// These errors do not fail the handshake, so the client sees them only in replies to lock commands.
func errorReplies() []fault {
	var all []fault
	for _, code := range []string{"LOADING", "OOM", "READONLY", "NOSCRIPT", "BUSY", "MISCONF", "NOPERM", "CLUSTERDOWN", "MOVED"} {
		all = append(all, fault{name: "error-" + code, Fault: proxy.Fault{Kind: proxy.ErrorReply, Reply: code}, command: refused})
	}
	return append(all, fault{
		name: "error-unknown", Fault: proxy.Fault{Kind: proxy.ErrorReply, Reply: "WHIMSICAL not today"}, command: refused,
	})
}
