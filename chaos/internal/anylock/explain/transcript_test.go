package explain

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/proxy"
)

func newTranscript() *Transcript {
	return &Transcript{Now: func() time.Duration { return 0 }, Redact: strings.NewReplacer("secret", "***").Replace}
}

func TestCredentialsAreLeftOut(t *testing.T) {
	transcript := newTranscript()
	for _, line := range []string{"auth other", "HELLO 3 AUTH user other", "CONFIG SET requirepass other", "MIGRATE h 1 k 0 1 AUTH other"} {
		assert.Nil(t, transcript.Add(1, 1, strings.Fields(line)), line)
	}
	padding := strings.Repeat("x", maxArgument-6) // the length limit falls inside the password
	transcript.Add(1, 1, []string{"EVAL", "return 'secret'", "0", padding + "secret-and-more"})([]byte("$6\r\nsecret\r\n"), "")
	require.Len(t, transcript.commands, 1)
	c := transcript.commands[0]
	assert.Equal(t, "EVAL script 1 "+padding+"***...", c.String())
	assert.Equal(t, "***", c.reply)
	assert.Equal(t, "return '***'\n", c.script.source)
}

func TestCommandsAndRepliesAreShortText(t *testing.T) {
	transcript, huge := newTranscript(), strings.Repeat("\x1b\xff\u202e", 100_000)
	transcript.Add(1, 1, append([]string{huge}, strings.Split(huge, "\xff")...))([]byte("+"+huge+"\r\n"), "")
	c := transcript.commands[0]
	assert.Regexp(t, `^[?. ]{1,250}$`, c.String())
	assert.Regexp(t, `^[?. ]{1,60}$`, c.reply)
}

func TestRepliesAreShownAsValues(t *testing.T) {
	for raw, want := range map[string]string{
		"+OK\r\n": "OK", ":-1\r\n": "-1", "$-1\r\n": "nil", "_\r\n": "nil", "$0\r\n\r\n": "empty", "*0\r\n": "empty",
		"-NOSCRIPT none\r\n": "NOSCRIPT none", "$3\r\n$-1\r\n": "$-1", "*2\r\n:1\r\n$2\r\n*a\r\n": "1 *a",
	} {
		assert.Equal(t, want, replyText(raw), "%q", raw)
	}
}

func TestAScriptIsNamedEvenBeforeItsSourceIsSent(t *testing.T) {
	transcript := newTranscript()
	transcript.Add(1, 1, []string{"EVALSHA", "98B2B88B1AA43AE891C8E2859AD7D9CD48C1C784", "1", "key"})
	transcript.Add(1, 1, []string{"script", "load", `return redis.call('del', KEYS[1])`})
	require.Len(t, transcript.commands, 1)
	assert.Equal(t, "EVALSHA script 1 (DEL) key", transcript.commands[0].String())
}

func TestAFanOutBecomesOneRowWithoutReorderingANodesReplies(t *testing.T) {
	transcript := newTranscript()
	for _, c := range []struct {
		client, node int
		fault        proxy.Kind
	}{{1, 1, ""}, {2, 2, ""}, {1, 2, ""}, {2, 1, ""}, {2, 3, proxy.Reset}, {2, 3, proxy.Reset}} {
		transcript.Add(c.client, c.node, []string{"SET", history.Owner(c.client)})([]byte("+OK\r\n"), c.fault)
	}
	h := &history.History{Header: history.Header{Nodes: 3}}
	v := &violation{Intervals: h.Intervals(), transcript: transcript}
	var rows []string
	for _, row := range v.merged(v.steps())[:3] {
		rows = append(rows, row.Text+": "+strings.Join(row.Replies, "|"))
	}
	assert.Equal(t, []string{"SET client-1: OK||", "SET client-2: OK|OK|OK (reset) ×2", "SET client-1: |OK|"}, rows)
}

func TestOneRollbackAfterALostReplyShowsThatTheLockRollsBack(t *testing.T) {
	transcript := newTranscript()
	send := func(node int, name string, fault proxy.Kind) {
		transcript.Add(1, node, []string{name, "job"})([]byte("+OK\r\n"), fault)
	}

	send(1, "SET", "")
	send(2, "SET", "")
	assert.False(t, transcript.neverRollsBackLocked("SET"), "no reply was lost")

	send(1, "SET", proxy.DropReply)
	send(2, "DEL", "")
	send(1, "SET", proxy.DropReply)
	assert.True(t, transcript.neverRollsBackLocked("SET"), "only the node that answered got a delete")

	send(1, "DEL", "")
	assert.False(t, transcript.neverRollsBackLocked("SET"))
}
