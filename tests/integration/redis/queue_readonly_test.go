package redis_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/node"
)

// The client repeats a release only after an error. An entry that stayed in the queue would later get
// a grant that nobody uses, and block the lock until that grant expires.
func TestLeavingAQueueFailsWhileTheServerRejectsWrites(t *testing.T) {
	t.Parallel()
	process.Need(t)
	for reply, writes := range map[string]struct{ reject, accept func(master) }{
		"READONLY": {
			reject: func(m master) { m.Do("REPLICAOF", "127.0.0.1", "1") },
			accept: func(m master) { m.Do("REPLICAOF", "NO", "ONE") },
		},
		"NOREPLICAS": {
			reject: func(m master) { m.Do("CONFIG", "SET", "min-replicas-to-write", 1) },
			accept: func(m master) { m.Do("CONFIG", "SET", "min-replicas-to-write", 0) },
		},
	} {
		t.Run(reply, func(t *testing.T) {
			m := startServers(t, 1, process.Config{})[0]
			n := open(t, m)
			take(t, n)
			queue(n, 1)
			waits(t, m, 1)

			writes.reject(m)
			require.Equal(t, node.VoteForeign, pass(n, 2).wait(t).Vote, "a value without an entry has nothing to remove")
			require.ErrorContains(t, pass(n, 1).wait(t).Err, reply)

			writes.accept(m)
			eventually(t, bound, "the release is executed", func() bool { return pass(n, 1).wait(t).Vote == node.VoteForeign })
			require.Empty(t, line(m))
		})
	}
}
