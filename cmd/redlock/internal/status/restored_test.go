package status

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/redlocktest"
)

func TestForgetDeletesARestoredRecordAndFailsIfItKeepsReturning(t *testing.T) {
	const key = "job#done:2025-06-28"
	value := strings.Repeat("a", 40) + "/done web 2025-06-28T01:00:00Z"
	for restores, want := range map[int]exit.Code{0: exit.OK, 2: exit.OK, 3: exit.Held} {
		synctest.Test(t, func(t *testing.T) {
			nodes := redlocktest.Nodes(3)
			g := &direct.Group{Timeout: time.Second}
			for _, n := range nodes {
				n.Set(key, value, time.Hour)
				g.Nodes = append(g.Nodes, n.Conn())
			}
			defer g.Close()
			for i := range restores { // between the reads, which are 100 ms apart
				time.AfterFunc(time.Duration(150+100*i)*time.Millisecond, func() { nodes[1].Set(key, value, time.Hour) })
			}
			assert.Equal(t, want, exit.CodeOf(deleteKeys(g, "", []string{key})), restores)
			_, _, remains := nodes[1].Get(key)
			assert.Equal(t, want != exit.OK, remains, restores)
		})
	}
}
