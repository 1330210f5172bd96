package holder

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/jobs/record"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/quorum"
)

// list returns the rows of -all, and a hint about the keys that it has omitted. In the table, the
// locks come first, and each job shows only its latest records unless -match contains "#".
func (i *inspection) list(ctx context.Context, r reader) (locks []*lock, hint string, err error) {
	names, err := r.servers.LockNames(ctx, i.Prefix, i.match)
	if err != nil {
		return nil, "", err
	}

	var shown, records []string
	omitted := 0
	for n, k := range r.classify(ctx, names) {
		job, _ := record.Split(names[n])
		switch {
		case k == kindGone, k == kindAttempt:
		case k == kindData && !i.hasMatch:
			omitted++
		case k == kindRecord && job != "" && !i.json && !strings.Contains(i.match, "#"):
			records = append(records, names[n])
		default:
			shown = append(shown, names[n])
		}
	}

	latest, older := latestRecords(records), len(records)
	for _, job := range slices.Sorted(maps.Keys(latest)) {
		shown = append(shown, latest[job]...)
		older -= len(latest[job])
	}

	if omitted > 0 {
		hint += fmt.Sprintf("strings of other programs not shown: %d; add -match '*' to list them\n", omitted)
	}
	if older > 0 {
		hint += fmt.Sprintf("older records not shown: %d; see:\n%s\n", older, i.CommandLine("status", ""))
	}

	// An attempt gets here if classify could not read it. Only another program can use an invalid name.
	isNoLock := func(l *lock) bool { return isAttempt(l.Value) || errors.Is(l.err, redlock.ErrInvalid) }
	locks = slices.DeleteFunc(r.lookAll(ctx, shown), isNoLock)
	for _, l := range locks {
		if l.State == foreign && !i.hasMatch { // an application's session looks like a lock too
			l.Holder, l.Value = "(another program)", ""
		}
	}
	return locks, hint, nil
}

// A kind says what a key is used for. Only its value can tell, because a lock or an application's
// key can have any name.
type kind int

const (
	kindUnread  kind = iota // fewer than a quorum of nodes replied
	kindGone                // no node that replied has the key
	kindLock                // a lock or a marker, or possibly the lock of another library
	kindRecord              // a record of "redlock once"
	kindAttempt             // an attempt of "redlock once"
	kindData                // another program's key that does not look like a lock
)

// classify returns the kind of each name. It is much cheaper than a call of look for each name.
func (r reader) classify(ctx context.Context, names []string) []kind {
	const namesPerRoundTrip = 5000 // limits the memory, and the work within one timeout
	var kinds []kind
	for batch := range slices.Chunk(names, namesPerRoundTrip) {
		for _, replies := range r.servers.Peek(ctx, r.prefix, batch) {
			kinds = append(kinds, kindOf(replies))
		}
	}
	return kinds
}

func kindOf(replies nodeset.Complete) kind {
	need := quorum.Majority(len(replies))
	if replies.Answered() < need {
		return kindUnread
	}

	var values []string
	expiring, endless := 0, 0
	for _, reply := range replies {
		if !reply.Found.Known {
			continue
		}
		values = append(values, string(reply.Found.Value))
		if reply.Left < 0 {
			endless++
		} else {
			expiring++
		}
	}
	values = slices.Compact(values) // the nodes usually agree, and parsing a value is slow
	all := func(is func(string) bool) bool {
		return !slices.ContainsFunc(values, func(value string) bool { return !is(value) })
	}
	silent := len(replies) - replies.Answered()

	switch {
	case len(values) == 0:
		return kindGone
	case all(isForeign) && (expiring == 0 || expiring+silent < need): // a lock expires, and needs a quorum
		return kindData
	case all(isTooLong):
		return kindData
	case all(isAttempt):
		return kindAttempt
	case all(isRecord) && endless == 0: // a record without an expiry is stuck, and needs a row
		return kindRecord
	default:
		return kindLock
	}
}
