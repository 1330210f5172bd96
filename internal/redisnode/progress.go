package redisnode

import (
	"context"
	"time"
)

// A dialStep is a completed round trip of a connection attempt. Steps distinguish a
// distant server, which is worth waiting for, from an unresponsive server.
type dialStep uint8

const (
	accepted dialStep = iota // the connection is open; the kernel does this even if the server hangs
	replied                  // the server answered a handshake command
)

// progressKey is the context key of a func(dialStep). The callback travels in the
// context because go-redis fixes the signature of a dialer.
type progressKey struct{}

func withProgress(ctx context.Context, report func(dialStep)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

func progressOf(ctx context.Context) func(dialStep) {
	if report, ok := ctx.Value(progressKey{}).(func(dialStep)); ok {
		return report
	}
	return func(dialStep) {}
}

// dialProgressed restarts the timeouts of the callers that wait for a connection.
func (s *sender) dialProgressed(step dialStep) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()

	// A hung server accepts every parallel dial, which would postpone a long timeout again and again.
	mayHang := s.redial.isUnresponsive(now) || len(s.redial.dials) > 1
	if step == replied || !mayHang {
		s.redial.progress = now
	}
}
