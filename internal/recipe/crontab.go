//go:build go1.25

package recipe

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A Crontab is a user's crontab whose entries run either every hour or every minute.
type Crontab struct {
	Env      []string // as "KEY=value"
	Hourly   []string // shell commands for the start of every hour
	Minutely []string // shell commands for every minute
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
		} else if command, ok := strings.CutPrefix(line, "* * * * * "); ok {
			c.Minutely = append(c.Minutely, command)
		} else {
			require.FailNow(t, "an entry runs neither every hour nor every minute", line)
		}
	}
	return c
}

const oncePage = "docs/once.md"

// scheduleHeading matches the heading of a subsection that has a code block.
var scheduleHeading = regexp.MustCompile("(?m)^### (.*)\n(?:[^#\n].*\n|\n)*?```")

// CommonSchedules returns all entries under that heading of docs/once.md, with the variables that
// they need.
func CommonSchedules(t *testing.T) Crontab {
	t.Helper()
	_, section, _ := strings.Cut(File(t, oncePage), "\n## Common schedules\n")
	section, _, _ = strings.Cut(section, "\n## ")

	var headings []string
	for _, match := range scheduleHeading.FindAllStringSubmatch(section, -1) {
		headings = append(headings, match[1])
	}
	require.NotEmpty(t, headings, "%s has no common schedules", oncePage)
	return Schedules(t, headings...)
}

// Schedules is like [CommonSchedules], but returns only the entries under the given headings.
func Schedules(t *testing.T, headings ...string) Crontab {
	t.Helper()
	var code strings.Builder
	for _, heading := range headings {
		code.WriteString(Code(t, oncePage, heading))
	}

	c := ParseCrontab(t, code.String())
	c.Env = ParseCrontab(t, Code(t, oncePage, "From cron")).Env
	return c
}
