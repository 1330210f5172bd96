package redlockprom_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

const (
	jobDeadline = 10 * time.Minute // after the start of each hour
	deployed    = 20 * time.Minute
	jobRun      = 2 * hour
)

// A pod is one process of a Go service with an hourly job, and a target of Prometheus.
type pod struct {
	labels   string
	registry *prometheus.Registry
	stop     context.CancelFunc
}

// startPods starts three pods with the labels that Kubernetes gives to one revision. From the second hour
// on, they run fn instead of a job that succeeds. If fn is nil, they then no longer tick.
func startPods(t *testing.T, nodes []*redlocktest.Node, revision int, fn once.Func) (pods []pod) {
	for i := range 3 {
		ctx, stop := context.WithCancel(t.Context())
		p := pod{registry: prometheus.NewRegistry(), stop: stop}
		p.labels = fmt.Sprintf(`job="settle",instance="10.0.%[1]d.%[2]d",pod="settle-%[1]d-%[2]d",node="worker-%[2]d",`+
			`pod_template_hash="%[1]d",controller_revision_hash="%[1]d",pod_template_generation="%[1]d"`, revision, i)

		metrics := redlockprom.New(p.registry, nil)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: metrics.Trace()})
		job, err := once.New(client, "settle", once.Hour, nil)
		require.NoError(t, err)
		metrics.WatchJob(ctx, job, jobDeadline)

		go func() {
			for ; ctx.Err() == nil; sleep(ctx, minute) {
				// The last tick of the first hour uses fn too, because Do also runs a period that is about to start.
				if time.Now().UTC().Add(minute).Hour() == 0 {
					_ = job.Do(ctx, succeed) // the test sees a failure as an alert
				} else if fn != nil {
					_ = job.Do(ctx, fn)
				}
			}
		}()
		pods = append(pods, p)
	}
	return pods
}

// recordService runs the service through a deploy, and returns the series that the rules name.
func recordService(t *testing.T, rules string, fn once.Func) []string {
	nodes := redlocktest.Nodes(3)
	recorded := recording{start: time.Now(), values: map[string][]string{}}
	pods := startPods(t, nodes, 1, fn)

	time.Sleep(defaultTiming.offset)
	for elapsed := time.Duration(0); elapsed <= jobRun; elapsed += defaultTiming.scrape {
		if elapsed == deployed {
			for _, p := range pods {
				p.stop()
			}
			pods = startPods(t, nodes, 2, fn)
		}
		for _, p := range pods {
			recorded.scrape(t, p.labels, p.registry, rules)
		}
		time.Sleep(defaultTiming.scrape)
	}
	return recorded.series()
}

func TestAGoServiceFiresTheJobAlertOnlyIfItsJobIsInTrouble(t *testing.T) {
	rules := readRules(t)
	const alertDelay = 15*time.Minute + 3*time.Minute // "for", plus a check, a scrape and an evaluation
	for name, test := range map[string]struct {
		fn      once.Func
		firesBy time.Duration // zero if no alert may fire
	}{
		"healthy": {fn: succeed},
		"fails": {
			fn:      func(context.Context, once.Period, *redlock.Lock) error { return errors.New("no disk") },
			firesBy: hour + alertDelay,
		},
		"hangs": {
			fn:      func(ctx context.Context, _ once.Period, lock *redlock.Lock) error { return work(24*hour)(ctx, lock) },
			firesBy: hour + jobDeadline + alertDelay,
		},
		"never starts": {firesBy: hour + jobDeadline + alertDelay},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var series []string
			synctest.Test(t, func(t *testing.T) { series = recordService(t, rules, test.fn) })

			var b strings.Builder
			expect(&b, everFiring, hour, "")
			if test.firesBy == 0 {
				expect(&b, everFiring, jobRun, "")
			} else {
				expect(&b, `count by (alertname) (ALERTS{alertstate="firing"})`, test.firesBy, "RedlockJobOverdue")
				expect(&b, everFiring, jobRun, "RedlockJobOverdue")
			}
			defaultTiming.checkRules(t, rules, series, b.String())
		})
	}
}
