package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/once"
)

const statusNotFound = 127

// causeFormat is the stored format that added the cause of a failure to an attempt.
const causeFormat = 5

// failure returns how version v shows a failed period whose attempt has a cause. Older versions take the
// cause for a part of the owner.
func (v version) failure(id, owner, cause string, attempts int) period {
	if v.format < causeFormat {
		return period{ID: id, State: "failed", Owner: owner + " [cause " + cause + "]", Attempts: attempts}
	}
	return period{ID: id, State: "failed", Owner: owner, Reason: cause, Attempts: attempts}
}

// failureOf returns how version v shows a period in which the job "false" of writer has failed last.
func (v version) failureOf(writer version, id string, attempts int) period {
	if writer.format < causeFormat {
		return period{ID: id, State: "failed", Owner: writer.name, Attempts: attempts}
	}
	return v.failure(id, writer.name, "exit status 1", attempts)
}

// runsToday reports whether version v starts the job "job" for the current period. The job fails.
func (c *cluster) runsToday(v version, flags string) bool {
	c.t.Helper()
	daily, _ := today()
	marker := filepath.Join(c.t.TempDir(), "ran")
	line := c.commandLine(v, "once", append(with(daily, "-wait 1m "+flags+" job sh -c"), `touch "$0"; false`, marker)...)

	// Several exit statuses are valid, so a shell prints the status.
	output := c.run(0, append([]string{"sh", "-c", `"$@"; echo "status $?"`, "sh"}, line...))
	require.Regexp(c.t, fmt.Sprintf(`status (0|1|%d)\n$`, statusRecordedFailure), output)

	_, err := os.Stat(marker)
	return err == nil
}

// assertAttemptsLeft checks that the versions, in turn, start the job exactly count more times.
func (c *cluster) assertAttemptsLeft(count, limit int, versions ...version) {
	c.t.Helper()
	for i := range count + len(versions) {
		v := versions[i%len(versions)]
		require.Equal(c.t, i < count, c.runsToday(v, fmt.Sprint("-max-attempts ", limit)), "call %d, by %s", i+1, v.name)
	}
}

// unlockToday lets version v delete the record of the current period.
func (c *cluster) unlockToday(v version) {
	c.t.Helper()
	_, id := today()
	name := "job#done:" + id
	value, err := c.nodes[0].Get(c.t.Context(), keyPrefix+name).Result()
	require.NoError(c.t, err)
	c.runCLI(v, 0, "unlock", "-token", value, "-yes", "-reason", "test", name)
}

// failToStart lets version v try a missing program or, under the lock, a script without its interpreter.
func (c *cluster) failToStart(v version, hasScript bool, flags string) {
	c.t.Helper()
	program := filepath.Join(c.t.TempDir(), "program")
	if hasScript {
		require.NoError(c.t, os.WriteFile(program, []byte("#!"+program+".missing\n"), 0o700))
	}
	daily, _ := today()
	c.runCLI(v, statusNotFound, "once", append(with(daily, "-wait 1m "+flags+" job"), program)...)
}

func testUnlockOfAttempts(t *testing.T, c *cluster, a, b version) {
	c.assertAttemptsLeft(2, 2, a)
	c.unlockToday(b)
	c.assertAttemptsLeft(2, 2, a, b)
	c.unlockToday(b)
	c.assertAttemptsLeft(2, 2, b, a)
}

// Only a version that stores causes keeps a start failure from counting, so that version is the broken host.
func testStartFailures(t *testing.T, c *cluster, a, b version) {
	_, id := today()
	broken := a
	if a.format < causeFormat {
		broken = b
	}

	for _, hasScript := range []bool{false, true} {
		c.reset(t)
		c.failToStart(broken, hasScript, "-max-attempts 1")
		for _, v := range []version{a, b} {
			if v.format < causeFormat && !hasScript { // it reads only the schedule of a planned attempt
				assert.Equal(t, period{ID: id, State: "due"}, c.status(v, 0, "job"))
			} else {
				assert.Equal(t, v.failure(id, broken.name, "cannot start", 0), c.status(v, 1, "job"))
			}
		}
		c.assertAttemptsLeft(1, 1, a, b)

		c.reset(t)
		require.True(t, c.runsToday(a, "-max-attempts 3"))
		c.failToStart(broken, hasScript, "-max-attempts 3")
		assert.Equal(t, 1, c.status(b, 1, "job").Attempts)
		c.assertAttemptsLeft(2, 3, b, a)
	}
}

// The record is restored by the current library, whichever version then reads it.
func testRestoredRecords(t *testing.T, c *cluster, a, b version) {
	daily, id := today()
	c.runCLI(a, 0, "once", with(daily, "-wait 1m -max-attempts 1 job true")...)

	client, err := redlock.Open(c.urls, &redlock.Options{KeyPrefix: keyPrefix, NodeTimeout: hangTimeout, ConnectTimeout: hangTimeout})
	require.NoError(t, err)
	defer client.Close()
	offset, err := time.ParseDuration(daily[len(daily)-1])
	require.NoError(t, err)
	job, err := once.New(client, "job", once.Day, &once.Options{Offset: offset, TTL: time.Hour, MaxAttempts: 1})
	require.NoError(t, err)
	tick := func() {
		require.NoError(t, job.Do(t.Context(), func(context.Context, once.Period, *redlock.Lock) error { return assert.AnError }))
	}

	tick()
	for _, node := range c.nodes {
		require.NoError(t, node.FlushAll(t.Context()).Err())
	}
	tick()
	require.Contains(t, c.nodes[0].Get(t.Context(), keyPrefix+"job#try:"+id).Val(), "/attempt 0 planned 0/1 ")

	assert.Equal(t, period{ID: id, State: "done", Owner: a.name}, c.status(b, 0))
	assert.False(t, c.runsToday(b, "-max-attempts 1"))
	c.unlockToday(b)
	c.assertAttemptsLeft(2, 2, b, a)
}

func testStoredStartFailures(t *testing.T, c *cluster, old, current version) {
	_, id := today()
	for _, hasScript := range []bool{false, true} {
		c.reset(t)
		c.failToStart(old, hasScript, "-max-attempts 1")
		assert.Equal(t, current.failure(id, old.name, "cannot start", 0), c.status(current, 1))
		c.assertAttemptsLeft(1, 1, current)
	}
}

// format5Values has the attempts that format 5 has added, with the record that belongs to each, if any.
// Never change these values, because users can still have them. Only the parts that depend on the date
// are placeholders.
var format5Values = []struct {
	name, attempt, record string
	want                  period
	left                  int // the remaining attempts with a limit of 3
}{
	{
		name:    "an exit status",
		attempt: "attempt 4 failed 2/3 <start> <end> 24h0m0s,Z,<offset>,0 web-1:4711 [cause exit status 3]",
		want:    period{State: "failed", Owner: "web-1:4711", Reason: "exit status 3", Attempts: 2}, left: 1,
	},
	{
		name:    "a signal",
		attempt: "attempt 2 failed 1/0 <start> <end> 24h0m0s,Z,<offset>,0 web 1 [cause signal killed]",
		want:    period{State: "failed", Owner: "web 1", Reason: "signal killed", Attempts: 1}, left: 2,
	},
	{
		name:    "a lost lock",
		attempt: "attempt 2 failed 1/0 <start> <end> 24h0m0s,Z,<offset>,0 web-1 [cause lost lock]",
		want:    period{State: "failed", Owner: "web-1", Reason: "lost lock", Attempts: 1}, left: 2,
	},
	{
		name:    "an error in Go",
		attempt: "attempt 2 failed 1/0 <start> <end> 24h0m0s,Z,<offset>,0 web-1 [cause returned an error]",
		want:    period{State: "failed", Owner: "web-1", Reason: "returned an error", Attempts: 1}, left: 2,
	},
	{
		name:    "a timeout at the limit",
		attempt: "attempt 6 failed 3/3 <start> <end> 24h0m0s,Z,<offset>,0 web-1 [cause timeout]",
		record:  "done web-1 [expires <expiry> 24h0m0s] [period <id>] <time> failed",
		want:    period{State: "failed", Owner: "web-1", Reason: "timeout", Attempts: 3},
	},
	{
		name:    "a retry that has crashed",
		attempt: "attempt 3 open 2/3 <start> 0 24h0m0s,Z,<offset>,0 web-1 [cause exit status 3]",
		want:    period{State: "interrupted", Owner: "web-1", Attempts: 2}, left: 1,
	},
	{
		name:    "a missing program",
		attempt: "attempt 0 planned 0/3 <start> 0 24h0m0s,Z,<offset>,0 web-1 [cause cannot start]",
		want:    period{State: "failed", Owner: "web-1", Reason: "cannot start"}, left: 3,
	},
	{
		name:    "a missing interpreter",
		attempt: "attempt 2 failed 0/3 <start> <end> 24h0m0s,Z,<offset>,0 web-1 [cause cannot start]",
		want:    period{State: "failed", Owner: "web-1", Reason: "cannot start"}, left: 3,
	},
}

func testValuesOfFormat5(t *testing.T, c *cluster, current version) {
	now := time.Now().UTC()
	_, id := today()
	placeholders := strings.NewReplacer(
		"<start>", fmt.Sprint(now.Add(-time.Minute).UnixMilli()), "<end>", fmt.Sprint(now.UnixMilli()),
		"<offset>", fmt.Sprint((now.Hour()-12)*3600), "<id>", id, "<time>", now.Format(time.RFC3339),
		"<expiry>", now.Add(time.Hour).Format(time.RFC3339),
	)

	for _, stored := range format5Values {
		t.Run(stored.name, func(t *testing.T) {
			c := c.reset(t)
			for key, label := range map[string]string{"job#try:": stored.attempt, "job#done:": stored.record} {
				if label == "" {
					continue
				}
				value := strings.Repeat("a", 40) + "/" + placeholders.Replace(label)
				for _, node := range c.nodes {
					require.NoError(t, node.Set(t.Context(), keyPrefix+key+id, value, time.Hour).Err())
				}
			}

			stored.want.ID = id
			assert.Equal(t, stored.want, c.status(current, 1))
			c.assertAttemptsLeft(stored.left, 3, current)
		})
	}
}
