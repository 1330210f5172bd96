package tests

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// Errors show values that other programs wrote. Control characters in a value must not be able to
// forge log lines.
func TestAForeignValueIsEscapedInErrors(t *testing.T) {
	token := strings.Repeat("0123456789", 4)
	for name, value := range map[string]string{
		"no token":       "x/worker-1\n\tb:6379: yes after 1ms\x1b[31m",
		"an owner":       token + "/worker-1\n\tb:6379: yes after 1ms\x1b[31m",
		"a long one":     token + "/" + strings.Repeat("x", 10_000) + "\n",
		"a cut rune":     strings.Repeat("x", 255) + "é"[:1],
		"a cut rune, 80": strings.Repeat("x", 79) + "€€€€",
		"no UTF-8":       "\xff\xfe\x00",
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
				c.each(func(n *redlocktest.Node) { n.Set(lockName, value, time.Minute) })
				_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
				q := requireQuorumError(t, redlock.ErrHeld, err)
				shown := []string{q.Holder()}
				for _, n := range q.Nodes {
					shown = append(shown, n.String(), n.Holder)
				}
				assert.True(t, isPrintable(err.Error()), "one line: %q", err)
				lines := strings.Split(fmt.Sprintf("%+v", err), "\n\t")
				require.Len(t, lines, 1+3, "one line for each node: %+v", err)
				for _, s := range append(shown, lines...) {
					assert.True(t, isPrintable(s), "%q", s)
					assert.NotContains(t, s, "�")
					assert.Less(t, len(s), 600)
				}
				if name == "a cut rune, 80" {
					assert.Contains(t, err.Error(), strings.Repeat("x", 79)+`"... (91 bytes)`)
				}
			})
		})
	}
}

func isPrintable(s string) bool {
	for _, r := range s {
		if r < ' ' || r == 0x7f || r == '�' {
			return false
		}
	}
	return true
}

// Control characters in a server's error must not be able to forge log lines.
func TestAServerErrorIsEscapedAndTruncated(t *testing.T) {
	withFixture(t, 3, nil, func(t *testing.T, c *fixture) {
		c.each(func(n *redlocktest.Node) {
			n.Answer(errors.New("ERR\n\tb:6379: yes\x1b[31m" + strings.Repeat("x", 10_000)))
		})
		_, err := c.client.TryAcquire(t.Context(), lockName, time.Minute)
		requireClass(t, redlock.ErrNoQuorum, err)
		require.Len(t, strings.Split(fmt.Sprintf("%+v", err), "\n"), 1+3)
		assert.Less(t, len(fmt.Sprintf("%+v", err)), 4000)
		assert.True(t, isPrintable(err.Error()), "%q", err)
		assert.Less(t, len(err.Error()), 600)
		assert.Less(t, len(c.client.Health()[0].String()), 600)
	})
}
