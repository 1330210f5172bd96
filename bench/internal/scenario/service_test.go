package scenario

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/bench/internal/contention"
	"github.com/quorumlock/redlock/bench/internal/fleet"
	"github.com/quorumlock/redlock/bench/internal/report"
)

// A semaphore is a client of one lock without latency. It admits as many holders as its capacity.
type semaphore chan struct{}

func (s semaphore) Wait(ctx context.Context, _ string, _ time.Duration) (contender.Lock, error) {
	select {
	case s <- struct{}{}:
		return s, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s semaphore) Acquire(ctx context.Context, name string, ttl time.Duration) (contender.Lock, error) {
	return s.Wait(ctx, name, ttl)
}

func (s semaphore) Release(context.Context) error { <-s; return nil }
func (semaphore) Close() error                    { return nil }

func admitting(holders int) contender.Contender {
	s := make(semaphore, holders)
	return contender.Contender{Name: report.Ours, Open: func(context.Context, []string) (contender.Client, error) { return s, nil }}
}

// serviceFigures measures a case in fake time, and returns its samples by quantity.
func serviceFigures(t *testing.T, holders int, c serviceCase) map[string]*report.Sample {
	t.Helper()
	figures := map[string]*report.Sample{}
	synctest.Test(t, func(t *testing.T) {
		e := NewEnv(fleet.Embedded, false, 1, io.Discard)
		e.section("service", "", "")
		c.clients = []contender.Contender{admitting(holders)}
		require.NoError(t, e.measureService(t.Context(), nil, c))

		for _, s := range e.table.Samples {
			figures[s.Quantity] = &s
		}
	})
	return figures
}

func TestServiceRequestsKeepArrivingUnderOverloadAndGiveUp(t *testing.T) {
	c := serviceCase{load: contention.Service{Rates: []int{100, 100}}, target: 95}
	f := serviceFigures(t, 1, c)

	assert.InEpsilon(t, 200*30, f["requests"].Median(), 0.03)
	assert.Equal(t, serviceFigures(t, 100, c)["requests"], f["requests"])
	assert.InDelta(t, 100*30, f[serviceGrants].Median(), 5)
	assert.InDelta(t, 53, f[shareServed].Median(), 2, "the lock serves 100 requests/s for 32 s")
	assert.False(t, f[shareServed].Met())
	assert.InEpsilon(t, micros(2*time.Second), f["wait p99"].Median(), 0.01)
	assert.False(t, f["overlaps"].Fails())
}

func TestServiceCountsTheRequestsThatExpireDuringTheFirstHold(t *testing.T) {
	f := serviceFigures(t, 1, serviceCase{load: contention.Service{Rates: []int{10}, FirstHold: 17 * time.Second}})
	assert.InDelta(t, 50, f[shareServed].Median(), 8)
}

func TestServiceCountsTheQuietClientAndTheWorkersSeparately(t *testing.T) {
	f := serviceFigures(t, 100, serviceCase{load: contention.Service{Rates: []int{4, 50}, Workers: 3}, quiet: true})
	assert.InEpsilon(t, 4*30, f[serviceGrants].Median(), 0.2)
	assert.Equal(t, 3*30/0.4, f[workerTurns].Median())
}

func TestServiceReportsTheLongestTimeWithoutAHolder(t *testing.T) {
	f := serviceFigures(t, 1, serviceCase{load: contention.Service{Rates: []int{1}, Workers: 1}})
	assert.Equal(t, micros(100*time.Millisecond), f["longest idle"].Median(), "the worker's pause")
}

func TestServiceFailsIfHoldsOverlap(t *testing.T) {
	f := serviceFigures(t, 2, serviceCase{load: contention.Service{Rates: []int{1}, Workers: 1}})
	assert.True(t, f["overlaps"].Fails())
}

func TestServiceRatiosCompareWithThePeerAndWithModerateLoad(t *testing.T) {
	var figures table
	for name, v := range map[string]float64{lightLoad: 45, quietClient: 44, aboveCapacity: 49, moderateLoad: 100, heavyLoad: 80, extremeLoad: 79} {
		for _, quantity := range []string{shareServed, serviceGrants} {
			figures.add(report.Ours, serviceParams(name), quantity, report.Number, v, nil)
			figures.add("peer", serviceParams(name), quantity, report.Number, 50, nil)
		}
	}

	met := map[string]bool{}
	for _, r := range figures.serviceRatios("peer") {
		met[r.Param("what")] = r.Met()
	}
	want := map[string]bool{lightLoad: true, quietClient: false, aboveCapacity: false, moderateLoad: true, heavyLoad: true, extremeLoad: false}
	assert.Equal(t, want, met)
}
