package e2e_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

const (
	oncePage = "docs/once.md"
	runbook  = "docs/runbook.md"
)

// typed returns the commands in a transcript of a terminal.
func typed(t *testing.T, transcript string) string {
	t.Helper()
	var commands []string
	for _, match := range regexp.MustCompile(`(?m)^\$ (.*)`).FindAllStringSubmatch(transcript, -1) {
		commands = append(commands, match[1])
	}
	require.NotEmpty(t, commands, transcript)
	return strings.Join(commands, "\n")
}

// runCrontab runs each entry once, and returns the metrics that node_exporter would then serve.
func (h *host) runCrontab(crontab recipe.Crontab) (metrics string) {
	h.Helper()
	for _, command := range slices.Concat(crontab.Hourly, crontab.EveryFiveMinutes, crontab.Minutely) {
		assert.Empty(h, h.run(0, "unset REDLOCK_NODES_FILE REDLOCK_PREFIX; "+recipe.LoadEnv+command), "cron would mail this")
	}
	files, err := filepath.Glob(h.relocate("/var/lib/prometheus/node-exporter/*.prom"))
	require.NoError(h, err)
	for _, file := range files {
		metrics += read(h.T, file)
	}
	return metrics
}

var healthyJob = regexp.MustCompile(`(?m)^redlock_job_healthy\{.*\} 1$`)

// fromCron returns the two code blocks of "From cron".
func fromCron(t *testing.T) (variables, crontab string) {
	t.Helper()
	blocks := recipe.Blocks(t, oncePage, "From cron")
	require.Len(t, blocks, 2)
	return blocks[0], blocks[1]
}

func TestTheManualShowsTheCrontabOfTheExamples(t *testing.T) {
	crontab := read(t, deploy+"crontab")
	monitor := recipe.Blocks(t, oncePage, "Get alerted")[1:] // the first block is for Go
	grantAccess, entries := monitor[0], recipe.Lines(monitor[1])
	assert.Contains(t, crontab, grantAccess)

	variables, job := fromCron(t)
	assert.Equal(t, recipe.Lines(recipe.File(t, recipe.EnvFile)), recipe.Lines(variables))
	assert.Equal(t, recipe.Lines(crontab), append(recipe.Lines(job), entries...))
}

func TestTheCommandsOfTheManualWorkOnItsInstallation(t *testing.T) {
	h := startHost(t)
	assert.Empty(t, findings(h.run(0, "unset REDLOCK_TTL\n"+recipe.Code(t, "docs/command.md", "doctor"))))

	metrics := h.runCrontab(recipe.ParseCrontab(t, read(t, deploy+"crontab")))
	assert.Len(t, healthyJob.FindAllString(metrics, -1), 1)
	assert.Regexp(t, `^settle \d{4}-\d\d-\d\d\n$`, h.journal("settle"))
	assert.Empty(t, h.journal("redlock"))

	assert.Regexp(t, `settle +ok`, h.run(0, "redlock status settle"))
	assert.Contains(t, h.run(0, typed(t, recipe.Code(t, oncePage, "Skip a run"))), "No host will run settle")
	assert.Contains(t, h.run(0, recipe.Code(t, runbook, "Runbook")), "settle#done:")
	assert.Equal(t, "scheduler\n", h.run(0, recipe.Code(t, "docs/command.md", "A daemon with standbys")))

	// The runbook has one command that reads the counters, and one that deletes a foreign key.
	h.run(0, "redlock run -fencing lock true; redlock repair")
	assert.Regexp(t, `^\d{16}\n\d{16}\n$`, h.run(0, recipe.Code(t, runbook, "Fences")))
	require.NoError(t, h.admin(h.masters[0]).Set(t.Context(), "locks:import", "foreign", 0).Err())
	remove := regexp.MustCompile(`.*redis-cli EVAL.*`).FindString(recipe.Code(t, runbook, "A lock stays held"))
	assert.Equal(t, "1\n", h.run(0, strings.Replace(remove, "KEY VALUE", "locks:import foreign", 1)))
	h.assertNothingWasDenied()
}

func TestTheDoctorStepOfFromCronNeedsOnlyTheEarlierSteps(t *testing.T) {
	step := regexp.MustCompile("(?m)^4\\. .*`(.* redlock doctor)`").FindStringSubmatch(recipe.File(t, oncePage))
	require.NotNil(t, step)
	assert.Empty(t, findings(startHost(t).run(0, "unset REDLOCK_NODES_FILE REDLOCK_PREFIX REDLOCK_TTL\n"+step[1])))
}

func TestTheScriptThatLocksItselfHoldsItsLockHoweverItIsStarted(t *testing.T) {
	h := startHost(t)
	h.write("/opt/backup/run", "#!/bin/sh\nredlock inspect -q backup; printf '%s|' $? \"$@\"; exit 3")
	h.write("/opt/backup/locked", h.relocate(recipe.Code(t, "docs/command.md", "A script that locks itself")))

	for _, start := range []string{
		"/opt/backup/locked",
		"./locked",
		"sh locked",
		"cp locked plain; chmod -x plain; sh plain",
		"PATH=$PATH:$PWD; cd /; locked",
		"redlock run other ./locked",
		"redlock run backup ./locked",
	} {
		c := h.shell("cd /opt/backup; " + start + " -x 'two words'")
		assert.Equal(t, 3, c.run(), start)
		assert.Equal(t, "75|-x|two words|", c.output(), "%s: inspect exits with 75 if the lock is held", start)
	}
}

func TestTheBackfillWorksWithoutTheVariablesOfTheCrontab(t *testing.T) {
	h := startHost(t)
	backfill := recipe.Code(t, oncePage, "Backfill a missed period")
	backfill = strings.Replace(backfill, "REDLOCK_RESTART_GUARD=30s", "", 1) // the nodes have only just started

	said := h.run(0, "unset REDLOCK_NODES_FILE REDLOCK_PREFIX\n"+backfill)
	require.Regexp(t, `^settle \d{4}-\d\d-\d\d\n$`, said)
	assert.Contains(t, h.run(0, "redlock inspect -all"), "settle#done:"+strings.Fields(said)[1])
}

func TestTheRunbookLeadsToTheCauseOfAFailedJob(t *testing.T) {
	h := startHost(t)
	h.write("/opt/settle/run", "#!/bin/sh\necho the disk is full; exit 3")
	_, crontab := fromCron(t)
	h.runCrontab(recipe.ParseCrontab(t, crontab))

	assert.Regexp(t, `failed +1 +\S+:\d+ `, h.run(1, typed(t, recipe.Code(t, runbook, "The job failed"))))
	assert.Regexp(t, `^the disk is full\n.*the job failed.* status=3\n$`, h.journal("settle"))
}

func TestTheRunbooksSkipKeepsAJobFromRunningOnEmptyNodes(t *testing.T) {
	h := startHost(t)
	_, crontab := fromCron(t)
	job := entriesOf(t, recipe.ParseCrontab(t, crontab))[0]
	day := job.period[:len(time.DateOnly)]

	skip := strings.Replace(recipe.Code(t, runbook, "A node that restarts"), "2026-06-30", day, 1)
	assert.Contains(t, h.run(0, skip), "No host will run settle for "+day)
	assert.NotContains(t, h.run(0, job.command), "settle "+day+"\n")
}

func TestThePlanOfTheManualNeedsNoNodes(t *testing.T) {
	command := recipe.Code(t, "docs/choosing.md", "Choosing nodes and a TTL")
	c := fleet{}.command(t, recipe.Args(t, "sh", command)...)
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_TTL=", "REDLOCK_NODE_TIMEOUT=")

	require.Zero(t, c.run())
	assert.Contains(t, c.output(), "-ttl ")
}

func TestTheCommandsOfTheREADMEWork(t *testing.T) {
	commands := regexp.MustCompile(`(?m)^(\$ )?redlock .*`).FindAllString(recipe.Code(t, "README.md", "Lock any program"), -1)
	said := startHost(t).run(0, strings.ReplaceAll(strings.Join(commands, "\n"), "$ ", ""))
	assert.Regexp(t, `^holding the lock\nthe only run today\nJOB .*\nnightly +ok `, said)
}
