package redlock

import (
	"fmt"
	"strings"
	"time"

	"github.com/quorumlock/redlock/internal/lockkey"
	"github.com/quorumlock/redlock/internal/quote"
	"github.com/quorumlock/redlock/node"
)

// Validate reports the first invalid field, with an error that wraps [ErrInvalid].
func (o *Options) Validate() error {
	_, err := o.complete()
	return err
}

func (o *Options) check() error {
	for _, d := range []struct {
		field string
		value time.Duration
	}{
		{"NodeTimeout", o.NodeTimeout}, {"ConnectTimeout", o.ConnectTimeout}, {"TCPKeepAlive", o.TCPKeepAlive},
		{"StopMargin", o.StopMargin}, {"MinHold", o.MinHold}, {"RetryMin", o.RetryMin}, {"RetryMax", o.RetryMax},
		{"RestartGuard", o.RestartGuard}, {"LossGuard", o.LossGuard},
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
	case o.RestartGuard != 0 && o.RestartGuard < time.Millisecond:
		return invalidOption("RestartGuard", o.RestartGuard, "at least 1ms, or 0")
	case o.LossGuard != 0 && o.LossGuard < time.Millisecond:
		return invalidOption("LossGuard", o.LossGuard, "at least 1ms, or 0")
	case o.RetryMin < time.Millisecond:
		return invalidOption("RetryMin", o.RetryMin, "at least 1ms")
	case o.retryMax() < o.RetryMin:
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
	if guard := max(o.RestartGuard, o.LossGuard); guard > 0 {
		if _, err := o.Drift.For(guard); err != nil {
			return fmt.Errorf("redlock: Options.RestartGuard or Options.LossGuard: %w", err)
		}
	}
	return o.KeepAlive.check()
}

func invalidOption(field string, value any, rule string) error {
	return fmt.Errorf("redlock: %w: Options.%s is %v, want %s", ErrInvalid, field, value, rule)
}

func (o *Options) checkName(name string) error {
	if o.Fencing && name == lockkey.CountersName {
		return fmt.Errorf("redlock: %w: name %q is reserved when Options.Fencing is set", ErrInvalid, name)
	}
	if strings.HasSuffix(name, node.QueueSuffix) {
		return fmt.Errorf("redlock: %w: name %s ends in %q, which is reserved for queues", ErrInvalid, quote.Name(name), node.QueueSuffix)
	}
	if name == "" || len(name) > MaxName {
		return fmt.Errorf("redlock: %w: name of %d bytes, want 1 to %d", ErrInvalid, len(name), MaxName)
	}
	return nil
}
