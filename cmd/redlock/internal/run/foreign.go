//go:build unix

package run

import (
	"context"
	"errors"

	"github.com/quorumlock/redlock"
)

const useAnotherName = "use another name or -prefix"

// noteAttempt checks once for a foreign key, so that the warning appears at the start of a long wait.
func (v *invocation) noteAttempt(_ context.Context, i redlock.AttemptInfo) {
	if hasUnnamedHolder(i.Err) && !v.holderChecked.Swap(true) {
		go v.warnOfForeignKey(context.Background()) // a trace hook must not block
	}
}

// hasUnnamedHolder reports whether err means that other values block the lock, but does not say whose.
func hasUnnamedHolder(err error) bool {
	failed, ok := errors.AsType[*redlock.QuorumError](err)
	return ok && (errors.Is(err, redlock.ErrHeld) || errors.Is(err, redlock.ErrSplit)) && failed.Holder() == ""
}

// A foreignKey says whether a program other than redlock blocks a lock with a key of the same name.
type foreignKey int

const (
	noForeignKey foreignKey = iota
	expiringKey             // it may be the lock of another library
	permanentKey
)

// foreignKeyIn counts nodes instead of looking for a holder, because an application may store a
// different value on each node.
func foreignKeyIn(seen *redlock.LookResult) foreignKey {
	foreign, permanent := 0, 0
	for _, h := range seen.Holdings {
		if h.Token != "" {
			continue
		}
		foreign += len(h.Nodes)
		if h.Left < 0 {
			permanent += len(h.Nodes)
		}
	}

	switch spare := len(seen.Nodes) - seen.Need; {
	case permanent > spare:
		return permanentKey
	case foreign > spare:
		return expiringKey
	default:
		return noForeignKey
	}
}

// warnOfForeignKey reads the lock's key, and logs one warning if it is foreign.
func (v *invocation) warnOfForeignKey(ctx context.Context) foreignKey {
	seen, err := v.client.Look(ctx, v.name)
	if err != nil {
		return noForeignKey
	}

	key := foreignKeyIn(seen)
	if key != noForeignKey {
		v.foreignKeyWarning.Do(func() {
			v.log.Warn("the lock's key belongs to another program; unless that program locks this job, "+useAnotherName,
				"lock", v.name, "key", v.masters.Prefix+v.name, "expires", key == expiringKey)
		})
	}
	return key
}
