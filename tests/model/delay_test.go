package model

import (
	"context"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// This file tracks when the guards delay a client's attempts.

// A modelContender stands for all calls of one client for one lock name.
type modelContender struct{ owner, name string }

func (c *modelCall) contender() modelContender { return modelContender{c.process.name, c.name} }

func (m *lockModel) onDelayed(ctx context.Context, _ redlock.DelayedInfo) {
	m.log.count("delay")
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delayed[ctx.Value(modelCallKey{}).(*modelCall)] = true
}

// endDelay records that the acquisition of call has ended, and with it any delay.
func (m *lockModel) endDelay(call *modelCall) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.delayed[call] {
		delete(m.delayed, call)
		m.delayedAt[call.contender()] = m.log.now()
	}
}

// noteConfirmationLocked records a delay if the extension precedes its token's grant, which is how
// the guards confirm votes. Trace.Delayed does not report a delay that fails early.
func (m *lockModel) noteConfirmationLocked(p *modelProcess, extension *node.Command) {
	if m.holds[modelToken(extension.Value)] == nil {
		m.delayedAt[modelContender{p.name, extension.Key}] = m.log.now()
	}
}

// wasDelayedSince reports whether the guards have delayed an attempt of c at start or later.
func (m *lockModel) wasDelayedSince(c modelContender, start time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for call := range m.delayed {
		if call.contender() == c {
			return true
		}
	}

	at, found := m.delayedAt[c]
	return found && at >= start
}
