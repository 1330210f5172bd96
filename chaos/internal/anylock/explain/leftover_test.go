package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
)

func TestARollbackThatOvertakesItsSetDidNotStoreTheKey(t *testing.T) {
	transcript := newTranscript()
	transcript.Add(1, 1, strings.Fields("DELIFEQ job token"))([]byte(":0\r\n"), "")
	transcript.Add(1, 1, strings.Fields("SET job token NX PX 2000"))([]byte("+OK\r\n"), "")

	run := &history.Intervals{
		History: &history.History{Header: history.Header{Nodes: 1, MaxTTL: 2 * time.Second}},
		Calls:   []history.Call{{Client: 1, Span: history.Span{To: time.Second}, Outcome: history.Refused}},
	}
	v := &violation{Intervals: run, transcript: transcript}
	l := &leftover{storedKey: storedKey{node: 1, name: "job", value: "token", ttl: time.Second}, nodes: []int{1}, found: time.Second}
	v.trace(l)

	text := l.describe(run.MaxTTL)
	assert.Contains(t, text, "had set it with SET")
	assert.Contains(t, text, "The last command with its value was DELIFEQ")
	assert.Empty(t, v.brokenRule(l), "the lock did send a rollback")
}
