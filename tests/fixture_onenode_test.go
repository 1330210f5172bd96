package tests

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quorumlock/redlock/internal/testkit/sampling"
)

// A oneNodeFault begins when the command first is sent, and returns the fate of all further packets.
type oneNodeFault func(n *network, first packet) func(packet) fate

// beginAt lets fault begin with the lock command of the given number, counted from 1.
func (n *network) beginAt(number int64, fault oneNodeFault) {
	n.beginAtMatch(number, packet.isLockCommand, fault)
}

// beginAtMatch is like beginAt, but counts the commands that match.
func (n *network) beginAtMatch(number int64, matches func(packet) bool, fault oneNodeFault) (hasBegun func() bool) {
	var commands atomic.Int64
	n.setFault(func(p packet) fate {
		if !matches(p) || commands.Add(1) != number {
			return fate{}
		}
		fateOf := fault(n, p)
		n.setFault(fateOf)
		return fateOf(p)
	})
	return func() bool { return commands.Load() >= number }
}

// beginAtOnce lets fault begin with the next packet, which on an idle connection is usually a PING.
func (n *network) beginAtOnce(fault oneNodeFault) {
	var (
		begin  sync.Once
		fateOf func(packet) fate
	)
	n.setFault(func(p packet) fate {
		begin.Do(func() { fateOf = fault(n, p) })
		return fateOf(p)
	})
}

// forEachCommand runs test once for each lock command that it sends. The fault begins with that command.
func forEachCommand(t *testing.T, fault oneNodeFault, test func(t *testing.T, n *network)) {
	forEachMatch(t, 1, packet.isLockCommand, fault, test)
}

// forEachMatch is like forEachCommand, with a number of nodes and for the commands that match.
func forEachMatch(t *testing.T, nodes int, matches func(packet) bool, fault oneNodeFault, test func(t *testing.T, n *network)) {
	step := int64(sampling.Size(1, 3))
	for target, reached := int64(1), true; reached; target += step {
		t.Run(fmt.Sprint("command ", target), func(t *testing.T) {
			reached = false
			withNetwork(t, nodes, time.Millisecond, func(t *testing.T, n *network) {
				hasBegun := n.beginAtMatch(target, matches, fault)
				test(t, n)
				reached = hasBegun()
			})
		})
	}
}

// applyTo returns a fault that gives fate f to the packets that match.
func applyTo(f fate, matches func(first, p packet, age time.Duration) bool) oneNodeFault {
	return func(_ *network, first packet) func(packet) fate {
		began := time.Now()
		return func(p packet) fate {
			if matches(first, p, time.Since(began)) {
				return f
			}
			return fate{}
		}
	}
}

var (
	resetBeforeExecution = applyTo(fate{cut: true}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn })
	resetAfterExecution  = applyTo(fate{cut: true}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn && !p.toServer })
	deadConnection       = applyTo(fate{copies: -1}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn })
	deadReturnPath       = applyTo(fate{copies: -1}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn && !p.toServer })

	// slowSets delays only some commands, as a proxy with one slow backend does.
	slowSets = applyTo(fate{delay: 300 * time.Millisecond}, func(_, p packet, _ time.Duration) bool { return p.contains("\r\nset\r\n") })
)

func addedLatency(roundTrip time.Duration) oneNodeFault {
	return applyTo(fate{delay: roundTrip / 2}, func(_, _ packet, _ time.Duration) bool { return true })
}

// slowConnection delays the commands of one connection, so that their repetitions can overtake them.
func slowConnection(delay time.Duration) oneNodeFault {
	return applyTo(fate{delay: delay}, func(first, p packet, _ time.Duration) bool { return p.conn == first.conn && p.toServer })
}

func errorReplies(reply string, d time.Duration) oneNodeFault {
	return applyTo(fate{reply: reply}, func(_, p packet, age time.Duration) bool { return p.isLockCommand() && age < d })
}

// resets breaks every connection for d, including those that are in their handshake.
func resets(d time.Duration) oneNodeFault {
	return applyTo(fate{cut: true}, func(_, _ packet, age time.Duration) bool { return age < d })
}

func stall(d time.Duration) oneNodeFault {
	return func(n *network, _ packet) func(packet) fate {
		n.servers[0].Hang()
		time.AfterFunc(d, n.servers[0].Resume)
		return func(packet) fate { return fate{} }
	}
}

// pausedWrites holds lock commands for d but answers handshakes, as CLIENT PAUSE WRITE does.
func pausedWrites(d time.Duration) oneNodeFault {
	return func(*network, packet) func(packet) fate {
		end := time.Now().Add(d)
		return func(p packet) fate {
			if p.isLockCommand() {
				return fate{delay: max(time.Until(end), 0)}
			}
			return fate{}
		}
	}
}

// partition silently and permanently kills every connection that is used within d.
func partition(d time.Duration) oneNodeFault {
	return func(n *network, _ packet) func(packet) fate {
		var lastDead atomic.Int64
		end := time.Now().Add(d)
		return func(p packet) fate {
			if time.Now().Before(end) {
				lastDead.Store(n.dials.Load())
			}
			if p.conn <= lastDead.Load() {
				return fate{copies: -1}
			}
			return fate{}
		}
	}
}
