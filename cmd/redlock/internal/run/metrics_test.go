//go:build unix

package run

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// The file keeps the metrics of every lock used within 30 days, and the time of its last success.
func TestMetricsOfOtherCallsStay(t *testing.T) {
	file, day := "", time.Date(2026, 6, 1, 2, 0, 0, 0, time.UTC)
	call := func(name, ended string) {
		file = (&outcome{Name: name, Outcome: ended, Began: day, Ended: day.Add(time.Minute)}).metrics(file)
	}
	for range 40 {
		call("settle:"+day.Format(time.DateOnly), "failed")
		day = day.AddDate(0, 0, 1)
	}
	assert.Equal(t, 31, strings.Count(file, `redlock_run_exit_status{lock="settle:`))
	assert.NotContains(t, file, "2026-06-09")
	assert.Contains(t, file, "2026-06-10")

	call(`a "name" with \ and`+"\n", "done")
	call(`a "name" with \ and`+"\n", "held")
	const lock = `{lock="a \"name\" with \\ and\n"`
	for line, want := range map[string]int{
		endedMetric + lock + `,outcome="done"} `: 1, endedMetric + lock + `,outcome="held"} `: 1,
		sinceMetric + lock + "} ": 1, "redlock_run_least_remaining_seconds" + lock + "} NaN\n": 1, "# TYPE": 6,
	} {
		assert.Equal(t, want, strings.Count(file, line), line)
	}
	before := file
	day = day.Add(time.Hour)
	call(`a "name" with \ and`+"\n", "done")
	since := sinceMetric + lock + "} "
	_, first, _ := strings.Cut(before, since)
	_, second, _ := strings.Cut(file, since)
	assert.Equal(t, first[:10], second[:10])
}
