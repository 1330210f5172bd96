package e2e_test

import (
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/recipe"
)

// A backup is the job of "Convert a crontab line" on three hosts, which share their files. Its programs
// are stand-ins that log their calls.
type backup struct {
	*host
	before, after string // the commands of the two crontab lines
}

// backupStatuses are the exit statuses of the backup's programs.
type backupStatuses struct{ dump, upload, ping int }

func startBackup(t *testing.T) *backup {
	t.Helper()
	code := recipe.Code(t, oncePage, "Convert a crontab line")
	commands := recipe.ParseCrontab(t, strings.Replace(code, "0 2 * * * ", "0 * * * * ", 1)).Hourly
	require.Len(t, commands, 2)

	// All ticks use the same period, even if the test crosses its end.
	after := strings.Replace(commands[1], "redlock once", "redlock once -for "+recentMonday().Format(time.DateOnly), 1)
	b := &backup{host: startHost(t), before: commands[0], after: after}
	require.NoError(t, os.MkdirAll(b.relocate("/var/backups/shop"), 0o700))
	return b
}

// tick starts the command on all hosts at once, and returns the programs that ran, in order.
func (b *backup) tick(command string, exits backupStatuses) []string {
	b.Helper()
	calls := b.write("/calls", "")
	b.write("/usr/local/bin/pg_dump", "#!/bin/sh\necho dump >>"+calls+"; echo all rows; exit "+strconv.Itoa(exits.dump))
	b.write("/usr/local/bin/rsync", "#!/bin/sh\necho upload >>"+calls+"; exit "+strconv.Itoa(exits.upload))
	b.write("/usr/local/bin/curl", "#!/bin/sh\necho ping >>"+calls+"; exit "+strconv.Itoa(exits.ping))

	hosts := []*call{b.shell(command).start(), b.shell(command).start(), b.shell(command).start()}
	for _, c := range hosts {
		assert.Zero(b, c.end())
		assert.Empty(b, c.output()+c.errors(), "cron would mail this")
	}
	return strings.Fields(read(b.T, calls))
}

// assertFileIsGood checks the newest backup.
func (b *backup) assertFileIsGood() {
	b.Helper()
	assert.Equal(b, "all rows\n", b.run(0, `gunzip <"$(ls /var/backups/shop/????-??-??.gz | tail -1)"`))
}

func TestTheOriginalCrontabLineRunsOnEveryHost(t *testing.T) {
	b := startBackup(t)
	assert.ElementsMatch(t, strings.Fields(strings.Repeat("dump upload ping ", 3)), b.tick(b.before, backupStatuses{}))
}

func TestTheConvertedCrontabLineMakesOneBackup(t *testing.T) {
	for name, exits := range map[string]backupStatuses{
		"all steps succeed":   {},
		"rsync warns":         {upload: 24},
		"the monitor is down": {ping: 7},
	} {
		t.Run(name, func(t *testing.T) {
			b := startBackup(t)
			assert.Equal(t, []string{"dump", "upload", "ping"}, b.tick(b.after, exits))
			assert.Empty(t, b.tick(b.after, exits), "the next tick")
			b.assertFileIsGood()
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
			assert.Equal(t, strings.Fields(strings.Repeat(c.perHost, 3)), b.tick(b.after, c.exits))
			assert.Equal(t, 3, strings.Count(b.journal("backup"), "the job failed"))

			assert.Equal(t, []string{"dump", "upload", "ping"}, b.tick(b.after, backupStatuses{}), "the next tick")
			b.assertFileIsGood()
		})
	}
}

func TestAFailedDumpOfTheConvertedCrontabLineKeepsAGoodFile(t *testing.T) {
	b := startBackup(t)
	file := "/var/backups/shop/" + recentMonday().Format(time.DateOnly) + ".gz"
	b.run(0, "echo earlier rows | gzip >"+file)

	b.tick(b.after, backupStatuses{dump: 1})
	assert.Equal(t, "earlier rows\n", b.run(0, "gunzip <"+file))
}

func TestABackfillOfTheConvertedCrontabLineWritesAnotherFile(t *testing.T) {
	b := startBackup(t)
	day := recentMonday().Format(time.DateOnly)
	dayBefore := recentMonday().AddDate(0, 0, -1).Format(time.DateOnly)

	b.tick(b.after, backupStatuses{})
	b.tick(strings.Replace(b.after, day, dayBefore, 1), backupStatuses{})
	assert.Equal(t, dayBefore+".gz\n"+day+".gz\n", b.run(0, "ls /var/backups/shop"))
}
