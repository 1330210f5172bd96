//go:build go1.25

package recipe

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Crontab is a user's crontab. In the manual, jobs start every hour or every five minutes, and
// monitors every minute.
type Crontab struct {
	Env              []string // as "KEY=value"
	Hourly           []string // shell commands for the start of every hour
	EveryFiveMinutes []string // shell commands for every fifth minute
	Minutely         []string // shell commands for every minute
}

var (
	assignment = regexp.MustCompile(`^\w+=`)
	// Cron ends the command at a percent sign, unless a backslash precedes it.
	barePercent = regexp.MustCompile(`[^\\]%`)
)

// ParseCrontab returns the variables and commands of a crontab. It fails the test if an entry
// restricts the hours or the days, which no recipe may do.
func ParseCrontab(t *testing.T, text string) Crontab {
	t.Helper()
	var c Crontab
	for _, line := range Lines(text) {
		if assignment.MatchString(line) {
			c.Env = append(c.Env, line)
			continue
		}
		require.NotRegexp(t, barePercent, line)
		line = strings.ReplaceAll(line, `\%`, "%")
		if command, ok := strings.CutPrefix(line, "0 * * * * "); ok {
			c.Hourly = append(c.Hourly, command)
		} else if command, ok := strings.CutPrefix(line, "*/5 * * * * "); ok {
			c.EveryFiveMinutes = append(c.EveryFiveMinutes, command)
		} else if command, ok := strings.CutPrefix(line, "* * * * * "); ok {
			c.Minutely = append(c.Minutely, command)
		} else {
			require.FailNow(t, "an entry does not run every 1, 5 or 60 minutes", line)
		}
	}
	return c
}

// SchedulesPage is the name of the page with the crontab lines of common schedules.
const SchedulesPage = "docs/schedules.md"

// scheduleHeading matches the heading of a section that has a code block.
var scheduleHeading = regexp.MustCompile("(?m)^## (.*)\n(?:[^#\n].*\n|\n)*?```")

// CommonSchedules returns all entries of [SchedulesPage], with the variables that they need.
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

	c := ParseCrontab(t, code.String())
	c.Env = ParseCrontab(t, Code(t, SchedulesPage, "Common schedules")).Env
	return c
}
