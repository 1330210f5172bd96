package cli

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// Client processes are stopped with a signal for longer than their lock is valid. A process that
// resumes may make one stale write, because it checked its lock before the pause. No later check
// may report the lock as valid.
func TestSoakAStoppedProcessDetectsItsLossAfterOneStaleWrite(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	folder := filepath.Join(t.TempDir(), "report")
	status, out := command(t, "-backend", "process", "-client-processes", "-plan", "long-pause", "-out", folder)
	require.NotEqual(t, exitCannotRun, status, out)
	late, stopped := requireNoUseAfterExpiry(t, readHistory(t, folder)) // also checked in an inconclusive run
	requirePass(t, status, out)
	require.Contains(t, out, "Plan long-pause, seed 1 (assumption broken): expected violation\n")
	require.Positive(t, stopped, "locks whose end passed while their holder was stopped")
	require.Positive(t, late, "late writes")
	t.Logf("%d locks ended while their holder was stopped, %d late writes\n%s", stopped, late, out)
}

// requireNoUseAfterExpiry checks every lock that expired while its holder was stopped. The holder
// must not read under that lock afterwards, and may write only if it checked the lock before the
// expiry. It returns the number of such writes and the number of such locks.
func requireNoUseAfterExpiry(t *testing.T, h *history.History) (late, stopped int) {
	type holding struct {
		client int
		token  string
	}
	ends, over := map[holding]time.Duration{}, map[holding]time.Duration{}
	stalls := map[int]time.Duration{}
	for i := range h.Events {
		e := &h.Events[i]
		key := holding{e.Client, e.Token}
		switch e.Kind {
		case history.Holds:
			ends[key] = e.Until
		case history.Release, history.Lost, history.Released:
			delete(ends, key)
		case history.Stall:
			stalls[e.Client] = e.At
		case history.Wake:
			for key, end := range ends {
				if key.client == e.Client && end > stalls[e.Client] && end < e.At {
					over[key] = end
					stopped++
				}
			}
		case history.Read, history.Write:
			end, ok := over[key]
			if !ok {
				continue
			}
			require.Equal(t, history.Write, e.Kind, "at %v, %v after the end of a lock", e.At, e.At-end)
			require.Less(t, e.Looked, end, "at %v, %v after the end of a lock", e.At, e.At-end)
			late++
		}
	}
	return late, stopped
}

// The history must include every event that a process recorded before it was killed, and the kill
// must end the process's hold intervals.
func TestSoakKilledClientProcessesCauseNoViolation(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	status, out := command(t, "-backend", "process", "-client-processes", "-plan", "crash", "-out", filepath.Join(t.TempDir(), "report"))
	requirePass(t, status, out)
	t.Log(out)
}
