package explain

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/engine/report"
)

// Client 1 holds the lock from 1 s, with a TTL of 2 s, and client 2 acquires it at 6 s.
func TestAHolderThatRenewsIsNotBlamedForAFault(t *testing.T) {
	const s = time.Second
	explain := func(renewal time.Duration) string {
		transcript := newTranscript()
		transcript.Now = func() time.Duration { return renewal }
		transcript.Add(1, 1, []string{"PEXPIRE", "job", "2000"})
		e, _ := First(report.Run{
			History: &history.History{Header: history.Header{Nodes: 1, MaxTTL: 2 * s}, Events: []history.Event{
				{At: 1 * s, Kind: history.Holds, Client: 1, Token: "a", Until: 9 * s},
				{At: 3 * s, Kind: history.Released, Client: 3, Token: "late", Called: 2 * s},
				{At: 5 * s, Kind: history.Fault, Fault: "flush", Node: 1},
				{At: 5 * s, Kind: history.Heal, Fault: "flush", Node: 1},
				{At: 6 * s, Kind: history.Holds, Client: 2, Token: "b", Until: 9 * s},
			}},
			Marks: []report.Mark{{Kind: report.Overlap, From: 6 * s, To: 9 * s, Clients: []int{1, 2}}},
		}, transcript, nil)
		return e.Text
	}
	assert.Equal(t, "client-2 acquired the lock 1.5 s after client-1's last command (PEXPIRE), although the TTL is 2 s. Faults at the time: flush on node 1.", explain(4500*time.Millisecond))
	assert.Contains(t, explain(s), "5 s after client-1's Acquire had succeeded. The TTL is 2 s, but client-1 still acted as the holder.")
}

func TestACommandBelongsToTheCallThatSentItEvenIfItsReplyComesLater(t *testing.T) {
	transcript, now := newTranscript(), 2*time.Second
	transcript.Now = func() time.Duration { return now }
	done := transcript.Add(1, 1, []string{"DEL", "job"})
	now = 5 * time.Second
	done([]byte(":1\r\n"), "")
	extend := history.Event{Kind: history.Extended, Client: 1, Called: time.Second, At: 3 * time.Second}
	assert.Equal(t, " During that Extend, client-1 sent DEL.", (&violation{transcript: transcript}).sentIn(&extend))
}
