package gocron_test

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/go-co-op/gocron/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
	"github.com/quorumlock/redlock/redlockgocron"
)

const ttl = 2 * time.Second

// startServers returns three Redis servers and their URLs.
func startServers(t *testing.T) (servers []*process.Server, urls []string) {
	servers = process.Nodes(t, 3, process.Config{})
	for _, server := range servers {
		urls = append(urls, "redis://"+server.Addr())
	}
	return servers, urls
}

func TestSoakJobRunsOncePerPeriodWithOneNodeKilled(t *testing.T) {
	soak.Only(t)
	for name, option := range map[string]func(*testing.T, *redlock.Client, time.Duration) gocron.SchedulerOption{
		"Locker": withLocker, "Elector": withElector,
	} {
		t.Run(name, func(t *testing.T) {
			const period, periods = time.Second, 12
			servers, urls := startServers(t)
			timing := soak.Begin(t) // a stall can shift the timers by more than the documented limit
			epoch := time.Now().Add(period)
			var mu sync.Mutex
			counts := make([]int, periods)
			job := func() {
				mu.Lock()
				defer mu.Unlock()
				if i := time.Since(epoch) / period; i < periods {
					counts[i]++
				}
			}
			for _, offset := range []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond} {
				client, err := redlock.Open(urls, nil)
				require.NoError(t, err)
				t.Cleanup(func() { assert.NoError(t, client.Close()) })
				scheduler, err := gocron.NewScheduler(option(t, client, period))
				require.NoError(t, err)
				t.Cleanup(func() { assert.NoError(t, scheduler.Shutdown()) })
				_, err = scheduler.NewJob(gocron.DurationJob(period), gocron.NewTask(job),
					gocron.WithName("job"), gocron.WithStartAt(gocron.WithStartDateTime(epoch.Add(offset))))
				require.NoError(timing, err) // the start time must not have passed
				scheduler.Start()
			}

			time.Sleep(time.Until(epoch.Add(4*period + 50*time.Millisecond))) // between two timers
			require.NoError(t, servers[0].Kill())
			time.Sleep(time.Until(epoch.Add(periods * period)))

			mu.Lock()
			defer mu.Unlock()
			t.Log("runs in each period:", counts)
			assert.Equal(timing, slices.Repeat([]int{1}, periods), counts)
		})
	}
}

func withLocker(t *testing.T, client *redlock.Client, period time.Duration) gocron.SchedulerOption {
	locker, err := redlockgocron.NewLocker(client, ttl, period/2)
	require.NoError(t, err)
	return gocron.WithDistributedLocker(locker)
}

func withElector(t *testing.T, client *redlock.Client, _ time.Duration) gocron.SchedulerOption {
	elector, err := redlockgocron.NewElector(client, "leader", ttl)
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() { _ = elector.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return gocron.WithDistributedElector(elector)
}
