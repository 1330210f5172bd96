package gocron_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/redlockgocron"
)

// This is the shutdown of ExampleElector, with a job that outlasts gocron's default of 10 s. It
// cannot use fake time, because the Shutdown of gocron before v2.22 spins.
func TestSoakTheNextLeaderWaitsForALongJobOfAStoppingLeader(t *testing.T) {
	soak.Only(t)
	_, urls := startServers(t)
	start := func(task func()) (stop func()) {
		client, err := redlock.Open(urls, nil)
		require.NoError(t, err)
		elector, err := redlockgocron.NewElector(client, "leader", 10*time.Second)
		require.NoError(t, err)
		go func() { _ = elector.Run(context.Background()) }() // until the client shuts down
		scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector), gocron.WithStopTimeout(time.Hour))
		require.NoError(t, err)
		_, err = scheduler.NewJob(gocron.DurationJob(100*time.Millisecond), gocron.NewTask(sync.OnceFunc(task)))
		require.NoError(t, err)
		scheduler.Start()
		return func() {
			assert.NoError(t, scheduler.Shutdown())
			assert.NoError(t, client.Shutdown(t.Context()))
		}
	}
	events := make(chan string, 3)
	stopFirst := start(func() {
		events <- "first starts"
		time.Sleep(15 * time.Second)
		events <- "first ends"
	})
	<-events
	defer start(func() { events <- "second starts" })()
	stopFirst()
	assert.Equal(t, []string{"first ends", "second starts"}, []string{<-events, <-events})
}
