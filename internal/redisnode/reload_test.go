//go:build go1.25

package redisnode_test

import (
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/node"
)

// refusingScripts returns a stub that answers SCRIPT with reply until refuses is cleared.
func refusingScripts(reply string) (config stubConfig, refuses *atomic.Bool, loads *atomic.Int64) {
	refuses, loads = new(atomic.Bool), new(atomic.Int64)
	refuses.Store(true)
	config.refuse = func(command string) string {
		if command != "script" {
			return ""
		}
		if loads.Add(1); refuses.Load() {
			return reply
		}
		return ""
	}
	return config, refuses, loads
}

// releaseWith checks the command that a release uses, and answers it.
func (s *stub) releaseWith(t *testing.T, p *peer, command, reply string, want node.Vote) {
	t.Helper()
	answer := s.release("job", "ours")
	p.expect(t, command)
	p.reply(reply)
	requireVote(t, want, answer)
}

func TestScriptsAreLoadedOnceTheServerServesRequests(t *testing.T) {
	for _, reply := range []string{"-LOADING Redis is loading the dataset in memory\r\n", "-BUSY Redis is busy running a script.\r\n"} {
		config, refuses, loads := refusingScripts(reply)
		withStub(t, config, func(t *testing.T, s *stub, p *peer) {
			scripts := loads.Load()
			s.releaseWith(t, p, "eval", reply, node.VoteError)
			assert.Equal(t, scripts, loads.Load())
			// The server still refuses the retried SCRIPT LOAD.
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			refuses.Store(false)
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			s.releaseWith(t, p, "evalsha", replyOne, node.VoteYes)
			assert.Equal(t, 3*scripts, loads.Load())
		})
	}
}

func TestForbiddenScriptLoadIsNotRepeated(t *testing.T) {
	for _, reply := range []string{"-NOPERM no permissions to run the 'script|load' command\r\n", "-ERR unsupported command\r\n"} {
		config, _, loads := refusingScripts(reply)
		withStub(t, config, func(t *testing.T, s *stub, p *peer) {
			scripts := loads.Load()
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			s.releaseWith(t, p, "eval", replyOne, node.VoteYes)
			assert.Equal(t, scripts, loads.Load())
		})
	}
}
