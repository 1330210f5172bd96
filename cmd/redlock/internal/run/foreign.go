//go:build unix

package run

import (
	"context"
	"errors"

	"github.com/quorumlock/redlock"
)

// noteAttempt checks once for a foreign key, so that the warning appears at the start of a long wait.
func (v *invocation) noteAttempt(_ context.Context, i redlock.AttemptInfo) {
	if hasUnnamedHolder(i.Err) && !v.holderChecked.Swap(true) {
		go v.warnOfForeignKey(context.Background()) // a trace hook must not block
	}
}

// hasUnnamedHolder reports whether err means that the lock is held, but does not say by whom.
func hasUnnamedHolder(err error) bool {
	var failed *redlock.QuorumError
	return errors.Is(err, redlock.ErrHeld) && errors.As(err, &failed) && failed.Holder() == ""
}

// warnOfForeignKey logs one warning if a program other than redlock has set the lock's key, and reports
// whether that key has no expiry. A key that expires may be the lock of another library.
func (v *invocation) warnOfForeignKey(ctx context.Context) (permanent bool) {
	seen, err := v.client.Look(ctx, v.name)
	if err != nil {
		return false
	}
	key, ok := seen.Holder()
	if !ok || key.Token != "" {
		return false
	}

	permanent = key.Left < 0
	v.foreignKeyWarning.Do(func() {
		v.log.Warn("the lock's key belongs to another program; unless that program locks this job, use another name or -prefix",
			"lock", v.name, "key", v.masters.Prefix+v.name, "expires", !permanent)
	})
	return permanent
}
