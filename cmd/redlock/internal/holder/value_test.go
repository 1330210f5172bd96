package holder

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestClientsReadAForcedMarkAsAMarkWhateverTheOwnersLength(t *testing.T) {
	token := strings.Repeat("a", tokenLength)
	nodes := redlocktest.Nodes(1)
	client := redlocktest.NewClient(t, nodes, &redlock.Options{NodeTimeout: time.Minute})
	for _, owner := range []string{"server-1", strings.Repeat("x", redlock.MaxOwner), strings.Repeat("€", redlock.MaxOwner/3)} {
		mark := forcedMark(token + "/" + owner)
		assert.True(t, utf8.ValidString(mark))
		assert.True(t, isOurs(mark), "unlock accepts the mark as -token")
		nodes[0].Set("n", mark, time.Hour)
		seen, err := client.Look(t.Context(), "n")
		require.NoError(t, err)
		assert.True(t, seen.Holdings[0].Finished, mark)
		l := newLock("n", seen, nil)
		assert.Equal(t, forcedOut, l.State)
		assert.True(t, strings.HasPrefix(owner, l.Holder), l.Holder)
	}
}
