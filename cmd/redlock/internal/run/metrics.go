//go:build unix

package run

import (
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/quorumlock/redlock/cmd/redlock/internal/textfile"
)

// The timestamp metrics, whose previous values are read back from the file.
const (
	endedMetric = "redlock_run_ended_timestamp_seconds"
	sinceMetric = "redlock_run_known_since_timestamp_seconds"
)

// keepMetrics is how long the file keeps the metrics of an unused lock, such as a lock with a date
// in its name.
const keepMetrics = 30 * 24 * time.Hour

// sample matches a line of the file: its metric, lock, other labels and value.
var sample = regexp.MustCompile(`(?m)^(redlock_run_\w+)\{lock="((?:[^"\\\n]|\\.)*)"(.*)\} (\S+)[ \t]*$`)

// updateMetricsFile adds the outcome to -metrics-file. The context ends at a termination signal, which a
// SIGKILL may follow, so the wait for the folder's lock then has a timeout of one second. That is enough
// for jobs that are stopped together to update their files in turn.
func (v *invocation) updateMetricsFile(terminated context.Context) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)

	giveUp := func() { cancel(errors.New("gave up after a termination signal")) }
	stop := context.AfterFunc(terminated, func() { time.AfterFunc(time.Second, giveUp) })
	defer stop()

	merge := func(old string) (string, error) { return v.outcome.metrics(old), nil }
	return textfile.Update(ctx, v.metrics, merge)
}

// metrics merges this invocation into the previous content of the metrics file. It keeps the series
// of other locks and other outcomes, so the time of the last success is never overwritten by a
// failure.
func (o *outcome) metrics(old string) string {
	lock := textfile.Label(o.Name)
	known := sample.FindAllStringSubmatch(old, -1)
	ended, since := map[string]float64{}, seconds(o.Began)
	for _, line := range known {
		value, _ := strconv.ParseFloat(line[4], 64) // an invalid timestamp becomes 0, which counts as very old
		switch {
		case line[1] == endedMetric:
			ended[line[2]] = max(ended[line[2]], value)
		case line[1] == sinceMetric && line[2] == lock:
			since = value
		}
	}
	ended[lock] = seconds(o.Ended)
	least := math.NaN() // NaN means that the lock was not acquired
	if o.LeastRemaining > 0 {
		least = float64(o.LeastRemaining) / 1000
	}
	b := &strings.Builder{}
	for _, m := range []struct {
		name, help, labels string
		value              float64
	}{
		{endedMetric, "End time of the last invocation with this outcome.", fmt.Sprintf(",outcome=%q", o.Outcome), ended[lock]},
		{sinceMetric, "Start time of the first recorded invocation.", "", since},
		{"redlock_run_exit_status", "Exit status of the last invocation.", "", float64(o.Exit)},
		{"redlock_run_duration_seconds", "Duration of the last invocation.", "", o.Ended.Sub(o.Began).Seconds()},
		{"redlock_run_extensions", "Number of lock extensions in the last invocation.", "", float64(o.Extensions)},
		{"redlock_run_least_remaining_seconds", "Lowest remaining lock validity in the last invocation.", "", least},
	} {
		fmt.Fprintf(b, "# HELP %s %s\n# TYPE %[1]s gauge\n%[1]s{lock=\"%[3]s\"%[4]s} %[5]s\n", m.name, m.help, lock, m.labels, strconv.FormatFloat(m.value, 'f', -1, 64))
		for _, line := range known {
			isOld := line[2] == lock && line[3] == m.labels || ended[lock]-ended[line[2]] > keepMetrics.Seconds()
			if line[1] == m.name && !isOld {
				b.WriteString(strings.TrimSpace(line[0]) + "\n")
			}
		}
	}
	return b.String()
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
