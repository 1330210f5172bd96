package redis_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// briefPause is four times the default NodeTimeout, and half of the default RetryFor.
const briefPause = 200 * time.Millisecond

// startBareQuorum returns a client with default options for three servers, of which one is down. It
// also returns the other two servers.
func startBareQuorum(t *testing.T, l layer) (*redlock.Client, []master) {
	t.Helper()
	masters := l.start(t, 3)
	client := connected(t, masters, nil)
	masters[0].Down()
	return client, masters[1:]
}

// duringBriefPause starts call at the beginning of a pause of m. It returns the time from the end of
// the pause until the call has returned.
func duringBriefPause(m master, call func() error) (time.Duration, error) {
	result := make(chan error, 1)
	m.Hang()
	go func() { result <- call() }()
	time.Sleep(briefPause)

	resumed := time.Now()
	m.Resume()
	err := <-result
	return time.Since(resumed), err
}

func emptyJob(context.Context, *redlock.Lock) error { return nil }

func TestSoakDefaultCallsOutlastAPauseInABareQuorum(t *testing.T) {
	realTime.run(t, func(t *testing.T, l layer) {
		client, up := startBareQuorum(t, l)
		ctx, delays := t.Context(), map[string][]time.Duration{}
		check := func(name string, call func() error) {
			delay, err := duringBriefPause(up[0], call)
			require.NoError(l.timing, err, name)
			delays[name] = append(delays[name], delay.Round(time.Millisecond))
		}

		for i := range 5 {
			check("TryDo", func() error { return client.TryDo(ctx, fmt.Sprint("job-", i), time.Minute, emptyJob) })

			lock, err := client.TryAcquire(ctx, fmt.Sprint("held-", i), time.Minute)
			require.NoError(l.timing, err)
			check("Extend", func() error { return lock.Extend(ctx, time.Minute) })
			check("Release", func() error { return lock.Release(ctx) })
			eventuallyClean(t, up, bound)
		}
		t.Log("returned after the pause:", delays)
	})
}

func TestSoakAWaiterGetsAFreeLockSoonAfterAPauseInABareQuorum(t *testing.T) {
	realTime.run(t, func(t *testing.T, l layer) {
		client, up := startBareQuorum(t, l)
		delays := make([]time.Duration, 15)
		for i := range delays {
			var err error
			delays[i], err = duringBriefPause(up[0], func() error {
				return client.Do(t.Context(), fmt.Sprint("job-", i), time.Minute, emptyJob)
			})
			require.NoError(l.timing, err)
		}

		t.Log("median", median(delays), "of", delays)
		assert.LessOrEqual(l.timing, median(delays), 150*time.Millisecond)
	})
}
