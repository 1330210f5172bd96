package doccheck

import (
	"path"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// periodOfCommand matches a command that has -period, in a shell line or a YAML list of arguments.
var periodOfCommand = regexp.MustCompile("\\b(?:once|status|skip),? [^`\n]*?-period,?[ =]([@\\w]+)[^`\n]*")

func isAtMostAnHour(period string) bool {
	if length, err := time.ParseDuration(period); err == nil {
		return length <= time.Hour
	}
	return period == "minute" || period == "hour"
}

// On a host outside UTC, once rejects such a period without -tz. The commands of status and skip must
// repeat the job's schedule.
func TestCommandsWithAPeriodOverAnHourNameTheirZone(t *testing.T) {
	checked := 0
	for _, f := range trackedFiles(t) {
		isManual := f.path == "README.md" || strings.HasPrefix(f.path, "docs/") || strings.HasPrefix(f.path, "examples/")
		if !isManual || path.Ext(f.path) == ".go" {
			continue
		}

		text := strings.ReplaceAll(string(f.content), "\\\n", " ")
		for _, match := range periodOfCommand.FindAllStringSubmatch(text, -1) {
			command, period := match[0], match[1]
			if !isAtMostAnHour(period) {
				assert.Regexp(t, ` -tz,?[ =]\w`, command, f.path)
				checked++
			}
		}
	}
	assert.Positive(t, checked)
}
