package redlockotel_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/fence"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockotel"
	"github.com/quorumlock/redlock/redlocktest"
)

func wholeName(name string) string { return name }

// attributes returns the attributes of all spans, events and data points, and the status
// descriptions. Unlike text, it does not encode them, which would repair invalid UTF-8.
func (s *sdk) attributes(t *testing.T) (all []attribute.KeyValue) {
	t.Helper()
	for _, span := range s.spans.Ended() {
		all = append(all, span.Attributes()...)
		all = append(all, attribute.String("status", span.Status().Description))
		for _, e := range span.Events() {
			all = append(all, e.Attributes...)
		}
	}
	var collected metricdata.ResourceMetrics
	require.NoError(t, s.metrics.Collect(t.Context(), &collected))
	for _, m := range collected.ScopeMetrics[0].Metrics {
		switch d := m.Data.(type) {
		case metricdata.Sum[int64]:
			for _, p := range d.DataPoints {
				all = append(all, p.Attributes.ToSlice()...)
			}
		case metricdata.Histogram[float64]:
			for _, p := range d.DataPoints {
				all = append(all, p.Attributes.ToSlice()...)
			}
		}
	}
	return all
}

func TestTelemetryIsValidUTF8(t *testing.T) {
	const bad = "id:\xff"
	s, telemetry := newSDK(&redlockotel.Options{Lock: wholeName})
	ctx, trace := t.Context(), telemetry.Trace()
	lock := redlock.LockInfo{Name: bad, Token: "token", Since: time.Now()}
	failure := fmt.Errorf("%s: %w", bad, &redlock.QuorumError{Class: redlock.ErrNoQuorum, Nodes: []redlock.NodeResult{{Node: bad, Holder: bad}}})
	for _, err := range []error{failure, nil} {
		trace.AcquireStart(ctx, redlock.AcquireStartInfo{Name: bad})
		trace.Attempt(ctx, redlock.AttemptInfo{Name: bad, Err: err})
		trace.Wait(ctx, redlock.WaitInfo{Name: bad, Node: bad})
		trace.AcquireDone(ctx, redlock.AcquireDoneInfo{LockInfo: lock, Err: err})
	}
	trace.Extended(ctx, redlock.ExtendedInfo{LockInfo: lock, Err: failure})
	trace.Repaired(ctx, redlock.RepairedInfo{Name: bad, Node: bad, Token: lock.Token})
	trace.Ended(ctx, redlock.EndedInfo{LockInfo: lock, TTL: ttl, Err: failure})
	trace.Released(ctx, redlock.ReleasedInfo{LockInfo: lock, Err: failure})
	trace.Answered(redlock.AnsweredInfo{Node: bad, Op: node.OpAcquire, Vote: node.VoteYes})
	trace.NodeChanged(redlock.NodeHealth{Node: bad})
	trace.Orphan(redlock.OrphanInfo{Node: bad, Key: bad})
	_ = telemetry.StaleWrite(ctx, bad, fence.ErrStale)

	repaired := map[attribute.Key]bool{}
	for _, a := range s.attributes(t) {
		value := a.Value.String()
		assert.True(t, utf8.ValidString(value), "%s=%q", a.Key, value)
		if strings.Contains(value, "id:\uFFFD") {
			repaired[a.Key] = true
		}
	}
	assert.Equal(t, map[attribute.Key]bool{
		"redlock.lock": true, "redlock.node": true, "redlock.holder": true, "redlock.store": true, "status": true,
	}, repaired)
}

func TestLockLabelsAreCapped(t *testing.T) {
	const names = redlockotel.DefaultMaxLockLabels + 5
	for _, c := range []struct{ limit, want int }{{0, redlockotel.DefaultMaxLockLabels}, {3, 3}, {-1, names}} {
		t.Run(fmt.Sprint(c.limit), func(t *testing.T) {
			s, telemetry := newSDK(&redlockotel.Options{Lock: wholeName, MaxLockLabels: c.limit})
			var wg sync.WaitGroup
			for range 2 {
				wg.Go(func() {
					for i := range names {
						telemetry.Trace().AcquireStart(t.Context(), redlock.AcquireStartInfo{Name: fmt.Sprint("job-", i)})
					}
				})
			}
			wg.Wait()
			got := s.text(t)
			assert.Equal(t, c.want, strings.Count(got, " 2 redlock.lock=job-"))
			assert.Equal(t, c.want < names, strings.Contains(got, fmt.Sprintf(" %d redlock.lock=_overflow", 2*(names-c.want))))
		})
	}
}

func TestSpansKeepTheLockNameBeyondTheCap(t *testing.T) {
	s, telemetry := newSDK(&redlockotel.Options{Lock: wholeName, MaxLockLabels: 1})
	for _, name := range []string{"a", "b"} {
		telemetry.Trace().Released(t.Context(), redlock.ReleasedInfo{LockInfo: redlock.LockInfo{Name: name}})
	}
	assert.Contains(t, s.spans.Ended()[1].Attributes(), attribute.String("redlock.lock", "b"))
}

func TestAttributesSurviveTheReuseOfTheirBytes(t *testing.T) {
	for _, limit := range []int{0, -1} {
		buffer := []byte("first")
		lent := unsafe.String(&buffer[0], len(buffer))
		s, telemetry := newSDK(&redlockotel.Options{Lock: func(string) string { return lent }, MaxLockLabels: limit})
		client := redlocktest.NewClient(t, redlocktest.Nodes(1), &redlock.Options{Trace: telemetry.Trace(), NodeTimeout: time.Minute})
		lock, err := client.TryAcquire(t.Context(), lent, time.Hour)
		require.NoError(t, err)
		require.NoError(t, lock.Release(t.Context()))
		_ = telemetry.StaleWrite(t.Context(), lent, fence.ErrStale)
		copy(buffer, "later")

		got := s.attributes(t)
		for _, key := range []string{"redlock.lock", "redlock.store"} {
			assert.Contains(t, got, attribute.String(key, "first"), "limit %d", limit)
			assert.NotContains(t, got, attribute.String(key, "later"), "limit %d", limit)
		}
	}
}
