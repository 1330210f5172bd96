package doctor

import (
	"context"
	"errors"
)

// A script with several writes reaches the append-only file as a transaction. At a restart, many
// servers check the transaction against the permissions of the user "default", and discard the
// writes that this user may not make. Fenced locks and their counters are such writes.

// loggedWrites are the commands that the library's scripts leave in the append-only file.
var loggedWrites = []string{"SET KEY x", "DEL KEY", "PEXPIREAT KEY 1", "HSET KEY x x", "ZADD KEY 0 x", "ZREM KEY x"}

// readReplay asks whether the user "default" may make each of the loggedWrites.
func (r *reader) readReplay(ctx context.Context) {
	for _, command := range loggedWrites {
		allowed, err := r.dryRun(ctx, "default", command)
		if errors.Is(err, errRemoved) {
			continue // no script can have made this write
		}
		if err != nil {
			r.unread["replay"] = gap{"+acl|dryrun", err}
			return
		}
		if !allowed {
			r.defaultIsRestricted = true
		}
	}
	r.facts["replay"] = collected
}

// replay only warns, because the newest servers no longer make that check.
func replay(_ *fleet, m *master) (level, text string) {
	if lacksAOF(m) || !m.defaultIsRestricted {
		return "", ""
	}
	return warn, `the user "default" may not write lock keys: at a restart, many versions of ` +
		"Redis and Valkey then discard locks and fencing counters from the append-only file"
}
