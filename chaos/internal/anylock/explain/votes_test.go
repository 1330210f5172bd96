package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/chaos/history"
)

func TestOnlyACommandWithItsValueTakesBackAVote(t *testing.T) {
	transcript := newTranscript()
	send := func(node int, command, reply string) {
		transcript.Add(1, node, strings.Fields(command))([]byte(reply+"\r\n"), "")
	}

	// Node 1 gets the requests of an earlier attempt late.
	send(1, "SET job new NX PX 100", "+OK")
	send(1, "EVALSHA delete 1 job old", ":0")
	send(1, "SET job old NX PX 100", "$-1")

	// Node 2 agrees only to an attempt that is rolled back.
	send(2, "SET job first NX PX 100", "+OK")
	send(2, "EVALSHA delete 1 job first", ":1")
	send(2, "SET job new NX PX 100", "$-1")

	votes := transcript.votesLocked(1, history.Span{To: time.Second}, 3)
	assert.Equal(t, "only 1 of 3 nodes agreed (node 2 refused, and its requests did not reach node 3)", votes.String())
}
