package e2e_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A backup is the job of "Convert a crontab line" on three hosts. Its programs are stand-ins that log
// their calls.
type backup struct {
	*cron
	oldLine, newLine string
	lastRun, nextRun time.Time // 02:00 local time, before and after the conversion
}

// backupStatuses are the exit statuses of the backup's programs.
type backupStatuses struct{ dump, upload, ping int }

const (
	backupFolder = "/var/backups/shop"
	backupHosts  = 3
)

// userCrontab surrounds the backup's line. The other entries log their variables, and only the user's
// PATH has pg_dump.
const userCrontab = `
MAILTO=operator
0 * * * * env >>/opt/above.log
PATH=/opt/postgres/bin:/usr/bin
%s
0 * * * * env >>/opt/below.log
`

// startBackup returns a backup whose crontab has the old line.
func startBackup(t *testing.T) *backup {
	t.Helper()
	lines := recipe.Blocks(t, oncePage, "Convert a crontab line")
	require.Len(t, lines, 2)

	b := &backup{cron: startCron(t, backupFolder), oldLine: lines[0], newLine: lines[1]}
	b.crontab = fmt.Sprintf(userCrontab, b.oldLine)

	// The nearest midnight keeps the offset of the local time as small as possible.
	b.nextRun = time.Now().UTC().Round(24 * time.Hour).Add(2 * time.Hour)
	b.lastRun = b.nextRun.AddDate(0, 0, -1)

	for _, log := range []string{"/calls", "/uploaded", "/journal-backup", "/opt/above.log", "/opt/below.log"} {
		b.createLog(log)
	}
	return b
}

var sinceFlag = regexp.MustCompile(`-since \S+`)

// convert follows the manual. The new line already has the minute, the zone and the time of day.
func (b *backup) convert() {
	b.newLine = sinceFlag.ReplaceAllString(b.newLine, "-since "+b.nextRun.Format(time.DateOnly))
	b.crontab = strings.Replace(b.crontab, b.oldLine, b.newLine, 1)
}

// installPrograms installs the stand-ins. The dump consists of the given time.
func (b *backup) installPrograms(local time.Time, exits backupStatuses) {
	b.Helper()
	calls := b.createLog("/calls")
	standIn := func(path, step, action string, status int) {
		b.install(path, fmt.Sprintf("#!/bin/sh\necho %s >>%s; %s; exit %d", step, calls, action, status))
	}

	standIn("/opt/postgres/bin/pg_dump", "dump", "echo "+local.Format(time.DateTime), exits.dump)
	standIn("/usr/bin/rsync", "upload", `ls -A "$2" >`+b.root+"/uploaded", exits.upload)
	standIn("/usr/bin/curl", "ping", "true", exits.ping)
}

// at runs a tick on all hosts, and returns the programs that ran, in order.
func (b *backup) at(local time.Time, exits backupStatuses) []string {
	b.Helper()
	b.installPrograms(local, exits)
	b.tick(local, backupHosts)
	return b.calls()
}

func (b *backup) calls() []string { return strings.Fields(read(b.T, b.root+"/calls")) }

func backupName(day time.Time) string { return day.Format(time.DateOnly) + ".gz" }

// assertBackup checks that the file for a day has the dump from the given time.
func (b *backup) assertBackup(day, dumped time.Time) {
	b.Helper()
	content := b.run(0, "gunzip <"+backupFolder+"/"+backupName(day))
	assert.Equal(b, dumped.Format(time.DateTime)+"\n", content, backupName(day))
}

// assertRuns checks that a tick runs each step once.
func (b *backup) assertRuns(local time.Time, exits backupStatuses) {
	b.Helper()
	calls := b.at(local, exits)
	require.Equal(b, []string{"dump", "upload", "ping"}, calls, b.journal("backup"))
}

func TestTheOriginalCrontabLineRunsOnEveryHost(t *testing.T) {
	b := startBackup(t)
	everyStep := strings.Fields(strings.Repeat("dump upload ping ", backupHosts))
	assert.ElementsMatch(t, everyStep, b.at(b.lastRun, backupStatuses{}))
}

func TestTheConvertedCrontabLineStartsWithTheNextRun(t *testing.T) {
	for name, untilNextRun := range map[string]time.Duration{
		"converted before its time of day": time.Hour,      // the first tick is at 01:00
		"converted after its time of day":  12 * time.Hour, // the first tick is at 14:00
	} {
		t.Run(name, func(t *testing.T) {
			b := startBackup(t)
			b.installPrograms(b.lastRun, backupStatuses{})
			b.tick(b.lastRun, 1)

			b.convert()
			assert.Empty(t, b.at(b.nextRun.Add(-untilNextRun), backupStatuses{}), "the first tick")
			b.assertRuns(b.nextRun, backupStatuses{})

			b.assertBackup(b.lastRun, b.lastRun)
			b.assertBackup(b.nextRun, b.nextRun)
			assert.Empty(t, b.journal("backup"))
		})
	}
}

func TestTheConvertedCrontabLineLeavesTheOtherLinesAlone(t *testing.T) {
	b := startBackup(t)
	variablesOfOtherLines := func() []string {
		above := b.createLog("/opt/above.log")
		below := b.createLog("/opt/below.log")
		b.installPrograms(b.nextRun, backupStatuses{})
		b.tick(b.nextRun, 1)
		return regexp.MustCompile(`(?m)^(PATH|REDLOCK_\w+)=.*`).FindAllString(read(t, above)+read(t, below), -1)
	}

	before := variablesOfOtherLines()
	require.NotEmpty(t, before)

	b.convert()
	assert.ElementsMatch(t, before, variablesOfOtherLines())
}

// This is how the line runs at the top of a crontab, and under BusyBox's crond.
func TestTheConvertedCrontabLineNeedsNoVariableLines(t *testing.T) {
	for name, program := range map[string]string{
		"installed by hand":      "/usr/local/bin/redlock",
		"installed as a package": "/usr/bin/redlock",
	} {
		t.Run(name, func(t *testing.T) {
			b := startBackup(t)
			b.installPrograms(b.nextRun, backupStatuses{})
			b.move("/opt/postgres/bin/pg_dump", "/usr/bin/pg_dump")
			b.move("/usr/local/bin/redlock", program)

			b.convert()
			require.Len(t, recipe.ParseCrontab(t, b.newLine).Hourly, 1)
			b.crontab = b.newLine
			b.tick(b.nextRun, backupHosts)

			assert.Equal(t, []string{"dump", "upload", "ping"}, b.calls(), b.journal("backup"))
		})
	}
}

// The comment at the end of each line keeps the carriage return out of the value.
func TestTheFileOfVariablesWorksWithWindowsLineEndings(t *testing.T) {
	b := startBackup(t)
	b.install("/etc/redlock/env", strings.ReplaceAll(read(t, b.relocate("/etc/redlock/env")), "\n", "\r\n"))

	b.convert()
	b.assertRuns(b.nextRun, backupStatuses{})
}

// Cron's mail is the only report that is left if the line cannot load its variables.
func TestTheConvertedCrontabLineReportsAMissingFileOfVariables(t *testing.T) {
	b := startBackup(t)
	require.NoError(t, os.Remove(b.relocate("/etc/redlock/env")))

	command := b.start(strings.TrimPrefix(b.newLine, "0 * * * * "), map[string]string{"PATH": "/usr/bin"})
	assert.NotZero(t, command.end())
	assert.Contains(t, command.errors(), "/etc/redlock/env")
}

func TestTheConvertedCrontabLineMakesOneBackup(t *testing.T) {
	for name, exits := range map[string]backupStatuses{
		"all steps succeed":   {},
		"rsync warns":         {upload: 24},
		"the monitor is down": {ping: 7},
	} {
		t.Run(name, func(t *testing.T) {
			b := startBackup(t)
			b.convert()

			b.assertRuns(b.nextRun, exits)
			assert.Empty(t, b.at(b.nextRun.Add(time.Hour), exits), "the next tick")
			b.assertBackup(b.nextRun, b.nextRun)
		})
	}
}

func TestTheConvertedCrontabLineRetriesAFailureWithoutAPing(t *testing.T) {
	for name, c := range map[string]struct {
		exits   backupStatuses
		perHost string
	}{
		"the dump fails":   {exits: backupStatuses{dump: 1}, perHost: "dump "},
		"the upload fails": {exits: backupStatuses{upload: 23}, perHost: "dump upload "},
	} {
		t.Run(name, func(t *testing.T) {
			b := startBackup(t)
			b.convert()

			assert.Equal(t, strings.Fields(strings.Repeat(c.perHost, backupHosts)), b.at(b.nextRun, c.exits))
			assert.Equal(t, backupHosts, strings.Count(b.journal("backup"), "the job failed"))

			retry := b.nextRun.Add(time.Hour)
			b.assertRuns(retry, backupStatuses{})
			b.assertBackup(b.nextRun, retry)
		})
	}
}

func TestAFailedDumpOfTheConvertedCrontabLineKeepsAGoodFile(t *testing.T) {
	b := startBackup(t)
	b.convert()

	b.at(b.nextRun, backupStatuses{upload: 23})
	assert.NotEmpty(t, b.at(b.nextRun.Add(time.Hour), backupStatuses{dump: 1}))
	b.assertBackup(b.nextRun, b.nextRun)
}

func TestABackfillOfTheConvertedCrontabLineUploadsAnotherFileAndNoPartialDump(t *testing.T) {
	b := startBackup(t)
	b.convert()
	b.at(b.nextRun, backupStatuses{upload: 23})
	b.at(b.nextRun.Add(time.Hour), backupStatuses{dump: 1})

	backfill := b.nextRun.Add(2 * time.Hour)
	b.crontab = strings.Replace(b.crontab, "redlock once", "redlock once -for previous", 1)
	b.assertRuns(backfill, backupStatuses{})

	b.assertBackup(b.lastRun, backfill)
	b.assertBackup(b.nextRun, b.nextRun)
	assert.Equal(t, []string{backupName(b.lastRun), backupName(b.nextRun)}, strings.Fields(read(t, b.root+"/uploaded")))
}
