package redlockgocron

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorumlock/redlock"
)

// check returns the options with which client would acquire a lock and keep it alive, or an
// error if it would refuse the arguments. It sends nothing and triggers no trace, because
// TryDo validates its arguments before it notices the cancelled context.
func check(client *redlock.Client, name string, ttl time.Duration, call []redlock.CallOption) (redlock.Options, error) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	var opts redlock.Options
	call = append(slices.Clip(call), func(o *redlock.Options) { opts = *o })
	err := client.TryDo(ctx, name, ttl, func(context.Context, *redlock.Lock) error { return nil }, call...)
	if errors.Is(err, context.Canceled) {
		return opts, nil
	}
	return opts, err
}

func invalid(reason string) error {
	return fmt.Errorf("redlockgocron: %w: %s", redlock.ErrInvalid, reason)
}
