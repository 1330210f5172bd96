package redlockprom_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlockprom"
	"github.com/quorumlock/redlock/redlocktest"
)

// deployed is when a new revision replaces the pods of a service.
const deployed = 20 * time.Minute

// A service is a Go program that runs and watches the job "settle" on Kubernetes.
type service struct {
	period   once.Length
	deadline time.Duration
	loop     func(ctx context.Context, job *once.Job) // runs until ctx ends
}

// A pod is one process of a service, and a target of Prometheus.
type pod struct {
	labels   string
	registry *prometheus.Registry
}

// start starts a StatefulSet, whose pods run until ctx ends. They have the labels that Prometheus's
// Helm chart gives them.
func (s service) start(ctx context.Context, t *testing.T, nodes []*redlocktest.Node, revision, replicas int) (pods []pod) {
	for i := range replicas {
		p := pod{registry: prometheus.NewRegistry()}
		p.labels = fmt.Sprintf(`job="kubernetes-pods",namespace="shop",instance="10.0.%[1]d.%[2]d",node="worker-%[2]d",`+
			`pod="settle-%[2]d",statefulset_kubernetes_io_pod_name="settle-%[2]d",apps_kubernetes_io_pod_index="%[2]d",`+
			`controller_revision_hash="%[1]d",helm_sh_chart="settle-%[1]d",app_kubernetes_io_version="%[1]d"`, revision, i)

		metrics := redlockprom.New(p.registry, nil)
		client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: metrics.Trace()})
		job, err := once.New(client, "settle", s.period, nil)
		require.NoError(t, err)

		metrics.WatchJob(ctx, job, s.deadline)
		go s.loop(ctx, job)
		pods = append(pods, p)
	}
	return pods
}

// record runs the service from the start of a period, and returns the series that the rules name. A
// deploy replaces its three pods with two, which start a minute before the old pods stop.
func (s service) record(t *testing.T, length time.Duration, rules string) (series []string) {
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		recorded := recording{start: time.Now(), values: map[string][]string{}}
		first, stopFirst := context.WithCancel(t.Context())
		defer stopFirst()
		pods := s.start(first, t, nodes, 1, 3)

		time.Sleep(defaultTiming.offset)
		for elapsed := time.Duration(0); elapsed <= length; elapsed += defaultTiming.scrape {
			if elapsed == deployed {
				pods = s.start(t.Context(), t, nodes, 2, 2)
				time.AfterFunc(minute, stopFirst)
			}
			for _, p := range pods {
				recorded.scrape(t, p.labels, p.registry, rules)
			}
			time.Sleep(defaultTiming.scrape)
		}
		series = recorded.series()
	})
	return series
}

// hourly returns a service whose job succeeds in the first hour, and then runs fn. If fn is nil, the
// service then no longer ticks.
func hourly(deadline time.Duration, fn once.Func) service {
	return service{period: once.Hour, deadline: deadline, loop: func(ctx context.Context, job *once.Job) {
		for ; ctx.Err() == nil; sleep(ctx, minute) {
			// The last tick of the first hour uses fn too, because Do also runs a period that is about to start.
			if time.Now().UTC().Add(minute).Hour() == 0 {
				_ = job.Do(ctx, succeed) // the test sees a failure as an alert
			} else if fn != nil {
				_ = job.Do(ctx, fn)
			}
		}
	}}
}

// daily returns a service with the loop and the deadline of docs/once.md.
func daily(fn once.Func) service {
	return service{period: once.Day, deadline: 3 * hour, loop: func(ctx context.Context, job *once.Job) {
		for ; ctx.Err() == nil; sleep(ctx, minute) {
			_ = job.Do(ctx, fn, redlock.WaitAtMost(hour)) // the test sees a failure as an alert
		}
	}}
}

func TestAGoServiceFiresTheJobAlertOnlyIfItsJobIsInTrouble(t *testing.T) {
	rules := readRules(t)
	const (
		deadline   = 10 * time.Minute
		alertDelay = 15*time.Minute + 3*time.Minute // "for", plus a check, a scrape and an evaluation
		length     = 2 * hour
	)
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
			firesBy: hour + deadline + alertDelay,
		},
		"never starts": {firesBy: hour + deadline + alertDelay},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			series := hourly(deadline, test.fn).record(t, length, rules)

			var b strings.Builder
			expect(&b, everFiring, hour, "")
			if test.firesBy == 0 {
				expect(&b, everFiring, length, "")
			} else {
				expect(&b, `count by (alertname) (ALERTS{alertstate="firing"})`, test.firesBy, "RedlockJobOverdue")
				expect(&b, everFiring, length, "RedlockJobOverdue")
			}
			defaultTiming.checkRules(t, rules, series, b.String())
		})
	}
}

func TestAJobThatKeepsFailingFiresTheAlertAlthoughARetryIsAlwaysRunning(t *testing.T) {
	t.Parallel()
	rules := readRules(t)
	const firesBy = 20 * minute
	series := daily(func(ctx context.Context, _ once.Period, _ *redlock.Lock) error {
		sleep(ctx, 40*second)
		return errors.New("no disk")
	}).record(t, firesBy, rules)

	var b strings.Builder
	expect(&b, firing, firesBy, "RedlockJobOverdue")
	defaultTiming.checkRules(t, rules, series, b.String())
}

func TestALongJobThatADeployInterruptsOnceFiresNoAlert(t *testing.T) {
	t.Parallel()
	rules := readRules(t)
	const length = deployed + hour + 5*minute
	var started, finished atomic.Int32
	series := daily(func(ctx context.Context, _ once.Period, _ *redlock.Lock) error {
		started.Add(1)
		if sleep(ctx, hour) {
			finished.Add(1)
		}
		return ctx.Err()
	}).record(t, length, rules)
	assert.EqualValues(t, 2, started.Load())
	assert.EqualValues(t, 1, finished.Load())

	var b strings.Builder
	expect(&b, everFiring, length, "")
	defaultTiming.checkRules(t, rules, series, b.String())
}
