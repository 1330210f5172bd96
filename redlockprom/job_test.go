package redlockprom_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

// A watchedJob is a daily job that has succeeded, on a host that exports its health.
type watchedJob struct {
	t        *testing.T
	nodes    []*redlocktest.Node
	client   *redlock.Client
	job      *once.Job
	registry *prometheus.Registry
}

func watchJob(ctx context.Context, t *testing.T) watchedJob {
	w := watchedJob{t: t, nodes: redlocktest.Nodes(3), registry: prometheus.NewRegistry()}
	metrics := redlockprom.New(w.registry, nil)
	w.client = redlocktest.NewClient(t, w.nodes, &redlock.Options{KeyPrefix: "locks:", Trace: metrics.Trace()})

	var err error
	w.job, err = once.New(w.client, "settle", once.Day, nil)
	require.NoError(t, err)
	require.NoError(t, w.job.Do(ctx, succeed))

	metrics.WatchJob(ctx, w.job, 3*hour)
	synctest.Wait()
	return w
}

func succeed(context.Context, once.Period, *redlock.Lock) error { return nil }

func (w watchedJob) assertSeries(healthy int, state string) {
	w.t.Helper()
	want := fmt.Sprintf(`
# HELP redlock_job_healthy 1 if the job is healthy, 0 if it is failing or unknown.
# TYPE redlock_job_healthy gauge
redlock_job_healthy{lock="settle",prefix="locks:"} %d
# HELP redlock_job_state State of the period that decides the job's health.
# TYPE redlock_job_state gauge
redlock_job_state{lock="settle",prefix="locks:",state=%q} 1
`, healthy, state)
	assert.NoError(w.t, testutil.GatherAndCompare(w.registry, strings.NewReader(want), "redlock_job_healthy", "redlock_job_state"))
}

func (w watchedJob) countSeries() int {
	count, err := testutil.GatherAndCount(w.registry, "redlock_job_healthy", "redlock_job_state", "redlock_job_checked_timestamp_seconds")
	require.NoError(w.t, err)
	return count
}

func TestAnOutageMakesAHealthyJobUnknownAndNoScrapeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchJob(t.Context(), t)
		w.assertSeries(1, "done")

		for _, n := range w.nodes {
			n.Hang()
		}
		time.Sleep(minute + time.Millisecond) // a check is waiting for the nodes
		before := time.Now()
		assert.Equal(t, 3, w.countSeries())
		assert.Zero(t, time.Since(before))

		time.Sleep(15 * second)
		w.assertSeries(0, "unknown")

		for _, n := range w.nodes {
			n.Up()
		}
		time.Sleep(minute)
		w.assertSeries(1, "done")
	})
}

func TestAWatchedJobCostsOneCheckAMinuteHoweverOftenItIsScraped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchJob(t.Context(), t)
		commandsOf := func(f func()) int {
			before := len(w.nodes[0].Commands())
			f()
			synctest.Wait()
			return len(w.nodes[0].Commands()) - before
		}

		time.Sleep(second) // at the very start of a period, one more period is within the retention
		perCheck := commandsOf(func() {
			_, err := w.job.Health(t.Context(), 3*hour)
			require.NoError(t, err)
		})
		inTenMinutes := commandsOf(func() {
			for range 120 {
				time.Sleep(5 * second)
				w.countSeries()
			}
		})
		assert.Positive(t, perCheck)
		assert.Equal(t, 10*perCheck, inTenMinutes)
	})
}

func TestTheSeriesOfAJobEndWithItsContextOrItsClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w := watchJob(ctx, t)
		require.Equal(t, 3, w.countSeries())
		cancel()
		synctest.Wait()
		assert.Zero(t, w.countSeries())

		w = watchJob(context.Background(), t) // the bubble would report a goroutine that does not exit
		require.NoError(t, w.client.Close())
		time.Sleep(minute + second)
		assert.Zero(t, w.countSeries())
	})
}

func TestTwoWatchersOfAJobExportTheWorseVerdictUntilOneEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchJob(t.Context(), t)
		time.Sleep(25 * hour) // the second day has been due for an hour
		w.assertSeries(1, "done")

		ctx, cancel := context.WithCancel(t.Context())
		redlockprom.New(w.registry, nil).WatchJob(ctx, w.job, minute)
		for range 4 {
			time.Sleep(40 * second)
			w.assertSeries(0, "due")
		}

		cancel()
		synctest.Wait()
		w.assertSeries(1, "done")
	})
}

func TestJobsMayShareARegistererThatAddsALabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchedJob{t: t, registry: prometheus.NewRegistry()}
		metrics := redlockprom.New(prometheus.WrapRegistererWith(prometheus.Labels{"env": "test"}, w.registry), nil)
		client := redlocktest.NewClient(t, redlocktest.Nodes(1), nil)
		for _, name := range []string{"settle", "report"} {
			job, err := once.New(client, name, once.Day, nil)
			require.NoError(t, err)
			metrics.WatchJob(t.Context(), job, 0)
		}

		synctest.Wait()
		assert.Equal(t, 2*3, w.countSeries())
	})
}

func TestAWatcherInAnOutageDoesNotHideTheFailureThatAnotherFinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watchedJob{t: t, registry: prometheus.NewRegistry()}
		nodes := redlocktest.Nodes(2) // one for each watcher
		nodes[1].Down()
		for i := range nodes {
			client := redlocktest.NewClient(t, nodes[i:i+1], &redlock.Options{KeyPrefix: "locks:"})
			job, err := once.New(client, "settle", once.Day, nil)
			require.NoError(t, err)

			redlockprom.New(w.registry, nil).WatchJob(t.Context(), job, 3*hour)
			time.Sleep(20 * second) // the later check must not decide
			w.assertSeries(0, "due")
		}
	})
}
