package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A pause is an outage in which two of three nodes do not answer. All times are in seconds from the
// tick that starts the jobs.
type pause struct {
	from, to float64
	jobEnds  []float64 // each entry runs once for each of these times
}

func TestSoakCommonSchedulesRunOnceInAnOutage(t *testing.T) {
	soak.Only(t)
	h := startHost(t)
	// Use the default timeouts, and the restart guard of the manual once the nodes are old enough.
	h.env = append(h.env, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=", "REDLOCK_CONNECT_TIMEOUT=", "REDLOCK_RESTART_GUARD=30s")
	h.run(0, "redlock run -wait 50s warm-up true")

	for i, o := range []pause{
		// The first extension is due after 10 s, and a job that is still running is stopped after 24.4 s.
		{from: 7, to: 25.5, jobEnds: []float64{8, 21, 24}},

		// A job survives an outage of 14 s, even if it begins just before an extension.
		{from: 10, to: 24, jobEnds: []float64{11, 23.5, 27}},
		{from: 2, to: 16, jobEnds: []float64{3, 15, 18}},
	} {
		h.assertEntriesRunOnce(o, fmt.Sprintf("locks:%d:", i))
	}
}

// endsOnTime is a program that succeeds at the Unix time JOB_ENDS, however long it took to start.
const endsOnTime = `#!/bin/sh
echo starts
sleep $(date +%s.%N | awk -v end=$JOB_ENDS '{ printf "%f", (end > $1 ? end - $1 : 0) }') && echo succeeds`

// assertEntriesRunOnce runs every entry during the outage, with a second host that waits, and again at
// the next tick. Each run has a prefix of its own, so that all of them can share the outage.
func (h *host) assertEntriesRunOnce(o pause, prefix string) {
	entries := entriesOf(h.T, recipe.CommonSchedules(h.T))
	began := time.Now()
	after := func(seconds float64) time.Time { return began.Add(time.Duration(seconds * float64(time.Second))) }

	var scripts []string
	for _, e := range entries {
		h.write(e.program, endsOnTime)
		for _, end := range o.jobEnds {
			variables := fmt.Sprintf("REDLOCK_PREFIX=%s%d: JOB_ENDS=%de-3", prefix, len(scripts), after(end).UnixMilli())
			scripts = append(scripts, "export "+variables+"; "+e.command)
		}
	}
	startAll := func() (calls []*call) {
		for _, script := range scripts {
			calls = append(calls, h.shell(script).start())
		}
		return calls
	}

	holders := startAll()
	for _, holder := range holders {
		holder.awaitJob(h.T)
	}
	waiters := startAll()

	time.Sleep(time.Until(after(o.from)))
	timing := soak.Begin(h.T)
	require.NoError(h, h.masters[0].Pause())
	require.NoError(h, h.masters[1].Pause())
	time.Sleep(time.Until(after(o.to)))
	require.NoError(h, h.masters[0].Resume())
	require.NoError(h, h.masters[1].Resume())

	for i := range scripts {
		// The status is 76 if a shared lock is lost while the job's success is being recorded.
		assert.Contains(timing, []int{0, 76}, holders[i].end(), "%+v: %s", o, scripts[i])
		assert.Contains(timing, holders[i].output(), "succeeds", "the job was stopped: %+v: %s", o, scripts[i])
		assert.Zero(timing, waiters[i].end(), "%+v: %s", o, scripts[i])
	}
	for i, nextTick := range startAll() {
		assert.Zero(timing, nextTick.end(), "%+v: %s", o, scripts[i])
		said := holders[i].output() + waiters[i].output() + nextTick.output()
		assert.Equal(h, 1, strings.Count(said, "succeeds"), "%+v: %s", o, scripts[i])
	}
}
