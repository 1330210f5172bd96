package cli

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/soak"
)

// Holders that are processes of their own are stopped by the kernel for longer
// than their lock is valid. What they write when they wake is late, for nothing
// stands between the look before it and the write; but no look afterwards finds
// the lock valid.
func TestSoakAStoppedProcessDetectsItsLossAfterOneStaleWrite(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	folder := filepath.Join(t.TempDir(), "report")
	status, out := command(t, "-backend", "process", "-client-processes", "-plan", "long-pause", "-out", folder)
	require.NotEqual(t, exitCannotRun, status, out)
	late, stopped := requireNoUseAfterExpiry(t, readHistory(t, folder)) // must hold in an inconclusive run too
	requirePass(t, status, out)
	require.Contains(t, out, "Plan long-pause, seed 1 (assumption broken): expected violation\n")
	require.Positive(t, stopped, "locks whose end passed while their holder was stopped")
	require.Positive(t, late, "late writes")
	t.Logf("%d locks ended while their holder was stopped, %d late writes\n%s", stopped, late, out)
}

// requireNoUseAfterExpiry requires of every lock whose end passed while its holder was stopped
// that nothing was read under it afterwards, and that nothing was written but
// what had been looked after before.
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

// Everything counts that a process has written before it is killed, and it believes in nothing
// afterwards.
func TestSoakKilledClientProcessesCauseNoViolation(t *testing.T) {
	soak.Only(t)
	process.Need(t)
	status, out := command(t, "-backend", "process", "-client-processes", "-plan", "crash", "-out", filepath.Join(t.TempDir(), "report"))
	requirePass(t, status, out)
	t.Log(out)
}
