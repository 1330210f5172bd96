package recipe

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// EnvFile is the name of the example for /etc/redlock/env.
const EnvFile = "examples/deploy/env"

// LoadEnv starts the command of every crontab entry.
const LoadEnv = ". /etc/redlock/env && "

// Variables returns the variables of redlock that [EnvFile] exports, as "KEY=value".
func Variables(t *testing.T) []string {
	t.Helper()
	var variables []string
	for _, line := range Lines(File(t, EnvFile)) {
		if strings.HasPrefix(line, "export REDLOCK_") {
			variables = append(variables, strings.Fields(line)[1])
		}
	}
	require.NotEmpty(t, variables, "%s exports no variables", EnvFile)
	return variables
}

// A Crontab has the commands of a user's crontab, each without [LoadEnv]. In the manual, jobs start
// every hour or every five minutes, and monitors every minute.
type Crontab struct {
	Hourly           []string // shell commands for the start of every hour
	EveryFiveMinutes []string // shell commands for every fifth minute
	Minutely         []string // shell commands for every minute
}

// Cron ends the command at a percent sign, unless a backslash precedes it.
var barePercent = regexp.MustCompile(`[^\\]%`)

// UnescapePercent returns a line of a crontab as cron passes it to the shell. It fails the test if cron
// would end the command early.
func UnescapePercent(t *testing.T, line string) string {
	t.Helper()
	require.NotRegexp(t, barePercent, line)
	return strings.ReplaceAll(line, `\%`, "%")
}

// ParseCrontab returns the commands of a crontab. It fails the test if an entry restricts the hours or
// the days, or lacks [LoadEnv]. It also rejects variable lines, because they change the user's other
// entries, and BusyBox's crond ignores them.
func ParseCrontab(t *testing.T, text string) Crontab {
	t.Helper()
	var c Crontab
	for _, line := range Lines(text) {
		line = UnescapePercent(t, line)
		if command, ok := strings.CutPrefix(line, "0 * * * * "+LoadEnv); ok {
			c.Hourly = append(c.Hourly, command)
		} else if command, ok := strings.CutPrefix(line, "*/5 * * * * "+LoadEnv); ok {
			c.EveryFiveMinutes = append(c.EveryFiveMinutes, command)
		} else if command, ok := strings.CutPrefix(line, "* * * * * "+LoadEnv); ok {
			c.Minutely = append(c.Minutely, command)
		} else {
			require.FailNow(t, "a line does not run every 1, 5 or 60 minutes, or does not load the variables", line)
		}
	}
	return c
}

// SchedulesPage is the name of the page with the crontab lines of common schedules.
const SchedulesPage = "docs/schedules.md"

// scheduleHeading matches the heading of a section that has a code block.
var scheduleHeading = regexp.MustCompile("(?m)^## (.*)\n(?:[^#\n].*\n|\n)*?```")

// CommonSchedules returns all entries of [SchedulesPage].
func CommonSchedules(t *testing.T) Crontab {
	t.Helper()
	var headings []string
	for _, match := range scheduleHeading.FindAllStringSubmatch(File(t, SchedulesPage), -1) {
		headings = append(headings, match[1])
	}
	require.NotEmpty(t, headings, "%s has no common schedules", SchedulesPage)
	return Schedules(t, headings...)
}

// Schedules is like [CommonSchedules], but returns only the entries under the given headings.
func Schedules(t *testing.T, headings ...string) Crontab {
	t.Helper()
	var code strings.Builder
	for _, heading := range headings {
		code.WriteString(Code(t, SchedulesPage, heading))
	}
	return ParseCrontab(t, code.String())
}
