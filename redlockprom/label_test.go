package redlockprom_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockprom"
)

func wholeName(name string) string { return name }

func TestLabelsAreValidUTF8(t *testing.T) {
	const bad = "id:\xff"
	for name, emit := range map[string]func(*redlockprom.Metrics){
		"lock": func(m *redlockprom.Metrics) { m.Trace().AcquireStart(t.Context(), redlock.AcquireStartInfo{Name: bad}) },
		"answer": func(m *redlockprom.Metrics) {
			m.Trace().Answered(redlock.AnsweredInfo{Node: bad, Op: node.OpAcquire, Vote: node.VoteYes})
		},
		"health": func(m *redlockprom.Metrics) { m.Trace().NodeChanged(redlock.NodeHealth{Node: bad}) },
		"heal":   func(m *redlockprom.Metrics) { m.Trace().Repaired(t.Context(), redlock.RepairedInfo{Node: bad}) },
		"orphan": func(m *redlockprom.Metrics) { m.Trace().Orphan(redlock.OrphanInfo{Node: bad}) },
		"store":  func(m *redlockprom.Metrics) { _ = m.StaleWrite(bad, errors.ErrUnsupported) },
	} {
		t.Run(name, func(t *testing.T) {
			reg := prometheus.NewPedanticRegistry()
			assert.NotPanics(t, func() { emit(redlockprom.New(reg, &redlockprom.Options{Lock: wholeName})) })
			got := text(t, reg)
			assert.True(t, utf8.ValidString(got))
			assert.Contains(t, got, "\"id:\uFFFD\"")
		})
	}
}

func TestLockLabelsAreCapped(t *testing.T) {
	const names = redlockprom.DefaultMaxLockLabels + 5
	for _, c := range []struct{ limit, want int }{{0, redlockprom.DefaultMaxLockLabels}, {3, 3}, {-1, names}} {
		t.Run(fmt.Sprint(c.limit), func(t *testing.T) {
			reg := prometheus.NewRegistry()
			trace := redlockprom.New(reg, &redlockprom.Options{Lock: wholeName, MaxLockLabels: c.limit}).Trace()
			var wg sync.WaitGroup
			for range 2 {
				wg.Go(func() {
					for i := range names {
						trace.AcquireStart(t.Context(), redlock.AcquireStartInfo{Name: fmt.Sprint("job-", i)})
					}
				})
			}
			wg.Wait()
			got := text(t, reg)
			assert.Equal(t, c.want, strings.Count(got, `redlock_waiting{lock="job-`))
			assert.Equal(t, c.want < names, strings.Contains(got, fmt.Sprintf(`redlock_waiting{lock="_overflow"} %d`, 2*(names-c.want))))
		})
	}
}

func TestALockKeepsItsLabelOnceTheCapIsReached(t *testing.T) {
	reg := prometheus.NewPedanticRegistry()
	trace := redlockprom.New(reg, &redlockprom.Options{Lock: wholeName, MaxLockLabels: 1}).Trace()
	names := []string{"a\xff", "b", "a\xfe"}
	for _, name := range names {
		trace.AcquireStart(t.Context(), redlock.AcquireStartInfo{Name: name})
	}
	for _, name := range names {
		trace.AcquireDone(t.Context(), redlock.AcquireDoneInfo{LockInfo: redlock.LockInfo{Name: name}})
	}
	got := text(t, reg)
	assert.Contains(t, got, "redlock_waiting{lock=\"a\uFFFD\"} 0")
	assert.Contains(t, got, "redlock_held{lock=\"a\uFFFD\"} 2")
	assert.Contains(t, got, `redlock_waiting{lock="_overflow"} 0`)
	assert.Contains(t, got, `redlock_held{lock="_overflow"} 1`)
}

func TestLabelsSurviveTheReuseOfTheirBytes(t *testing.T) {
	buffer := []byte("first")
	lent := unsafe.String(&buffer[0], len(buffer))
	reg := prometheus.NewPedanticRegistry()
	m := redlockprom.New(reg, &redlockprom.Options{Lock: func(string) string { return lent }})
	m.Trace().AcquireStart(t.Context(), redlock.AcquireStartInfo{Name: "job"})
	_ = m.StaleWrite(lent, nil)
	copy(buffer, "later")

	got := text(t, reg)
	assert.Contains(t, got, `redlock_waiting{lock="first"} 1`)
	assert.Contains(t, got, `redlock_stale_writes_total{store="first"} 0`)
	assert.NotContains(t, got, `"later"`)
}
