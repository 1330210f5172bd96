package retry

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/lock/lockkey"
	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/lock/token"
	"github.com/quorumlock/redlock/node"
)

var errSuspect = errors.New("suspect")

func found(value token.Value) token.Found { return token.Found{Value: value, Known: true} }

// replies returns one reply for each letter. A and B are holders, and O is an orphan.
func replies(letters string) (all []nodeset.Reply) {
	for _, letter := range letters {
		r, ok := map[rune]nodeset.Reply{
			'-': {},
			'y': {Vote: node.VoteYes},
			'a': {Vote: node.VoteAbsent},
			'f': {Vote: node.VoteForeign},
			't': {Vote: node.VoteUnknown, Err: node.ErrTimeout},
			's': {Vote: node.VoteNotSent, Err: errSuspect},
			'e': {Vote: node.VoteError, Err: errors.New("OOM")},
			'c': {Vote: node.VoteError, Err: node.ConfigError(errors.New("NOPERM"))},
		}[letter]
		if !ok {
			r = nodeset.Reply{Vote: node.VoteForeign, Found: found(token.Value(letter))}
		}
		all = append(all, r)
	}
	return all
}

func TestFailedAttemptsAreClassified(t *testing.T) {
	c := classifier{quorum: 2, errSuspect: errSuspect, isOrphan: func(v token.Value) bool { return v == "O" }}
	for _, tc := range []struct {
		name, set, rollback string
		want                Failure
	}{
		{"a quorum names the holder", "ffy", "AAy", Failure{Class: Held, Holder: found("A")}},
		{"a split", "ffy", "ABy", Failure{}},
		{"the holder has left", "AAy", "aay", Failure{}},
		{"an orphan is not a holder", "ffy", "OOy", Failure{}},
		{"a possible holder", "fty", "Aty", Failure{Holder: found("A"), Unconfirmed: true}},
		{"a possible holder during an outage", "ftt", "Att", Failure{Holder: found("A"), Unconfirmed: true, holderUnknown: true}},
		{"no rollback replies", "ffy", "", Failure{holderUnknown: true}},
		{"timeouts", "ytt", "", Failure{Class: NoQuorum, holderUnknown: true}},
		{"a skipped suspect", "yts", "", Failure{Class: NoQuorum, skippedSuspects: true, holderUnknown: true}},
		{"errors", "yee", "yaa", Failure{Class: NoQuorum}},
		{"the rollback reveals a failure", "ye-", "yae", Failure{Class: NoQuorum}},
		{"one misconfigured node", "yce", "yaa", Failure{Class: NoQuorum}},
		{"misconfiguration outranks a holder", "ccf", "AAA", Failure{Class: NoQuorum, permanent: true}},
	} {
		got := c.classify(lockkey.Report{Set: replies(tc.set), Rollback: replies(tc.rollback)})
		got.Replies = nil
		assert.Equal(t, tc.want, *got, tc.name)
	}
	late := c.classify(lockkey.Report{Set: replies("yyy"), Late: true})
	assert.Equal(t, Failure{Class: NoQuorum, Late: true, Replies: replies("yyy")}, *late)
}
