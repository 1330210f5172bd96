package clientprocess

import (
	"encoding/json"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/chaos/history"
	"github.com/quorumlock/redlock/chaos/internal/ourlock/traffic/worker"
)

// Events keep the times that the child process gave them. A line that the kill truncated is
// ignored.
func TestOnlyCompleteLinesFromAKilledProcessAreRecorded(t *testing.T) {
	log := history.NewRecorder(func() time.Duration { return 100 })
	cells := &cells{log: log}
	s := &Starter{
		run: &worker.Run{Log: log, Store: cells, Progress: noProgress{}}, log: log,
		failed: func(err error) { require.NoError(t, err) },
	}
	stdin, in, err := os.Pipe()
	require.NoError(t, err)
	out, stdout, err := os.Pipe()
	require.NoError(t, err)
	p := newProcess(s, 2)
	p.in, p.requests.to = in, in
	p.expectEnd()
	said := lineWriter{to: stdout}
	require.NoError(t, said.write(message{Attempts: 3, Event: &history.Event{At: 40, Kind: history.Begin, Name: "job-1", Call: 6}}))
	require.NoError(t, said.write(message{Attempts: 4, Event: &history.Event{At: 50, Kind: history.Holds, Name: "job-1", Token: "t", Call: 6, Until: 90}}))
	require.NoError(t, said.write(message{Attempts: 4, Ask: &storeRequest{Number: 1, Access: history.Event{Kind: history.Write, Name: "job-1", Token: "t", Until: 90}}}))
	cut, err := json.Marshal(message{Event: &history.Event{At: 60, Kind: history.Release, Token: "t"}})
	require.NoError(t, err)
	_, err = stdout.Write(cut) // no trailing newline, as if the process was killed mid-write
	require.NoError(t, err)
	require.NoError(t, stdout.Close())

	p.listen(out)
	s.run.RecordCrash(2)
	require.NoError(t, stdin.Close())
	require.Equal(t, []history.Event{
		{At: 40, Kind: history.Begin, Client: 2, Name: "job-1", Call: 6},
		{At: 50, Kind: history.Holds, Client: 2, Name: "job-1", Token: "t", Call: 6, Until: 90},
		{At: 100, Kind: history.Write, Client: 2, Name: "job-1", Token: "t", Version: 1, Until: 90},
		{At: 100, Kind: history.Crash, Client: 2},
	}, log.Events())
	require.Equal(t, 6, p.usedCalls(), "the next process goes on from there")
	require.EqualValues(t, 4, s.run.Attempts.Load())
}

// cells is a fake store that records every access.
type cells struct{ log *history.Recorder }

func (c *cells) Access(e history.Event) history.Event {
	e.Version = 1
	c.log.Add(e)
	return e
}

func TestCallNumbersAreUniqueAcrossClientsAndIncarnations(t *testing.T) {
	seen := map[int]bool{}
	for client := 1; client <= 4; client++ {
		used := 0
		for range 3 { // the client restarts twice
			c := &childLog{client: client, clients: 4, calls: used}
			for range 5 {
				used = c.NextCall()
				require.False(t, seen[used], "call %d", used)
				seen[used] = true
			}
		}
	}
	require.Len(t, seen, 60)
}

func TestProcessesOfAMachineHaveOneClock(t *testing.T) {
	start := time.Now().Add(-time.Hour) // start time of the parent process
	now := func() time.Duration { return time.Since(start) }
	origin, err := originOf(now)
	if runtime.GOOS != "linux" {
		t.Skip(err)
	}
	require.NoError(t, err)
	other, err := clockSince(origin)
	require.NoError(t, err)
	for range 1000 {
		before := now()
		there := other()
		after := now()
		require.Greater(t, there, before-200*time.Microsecond)
		require.Less(t, there, after+200*time.Microsecond)
	}
}
