//go:build unix

package app_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

// runLine runs a command line in which "_" stands for a space within an argument.
func runLine(line string) (status int, out, errs string) {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "_", " ")
	}
	return apptest.Run(args...)
}

func TestUsageErrorsSayWhatToType(t *testing.T) {
	for line, want := range map[string]string{
		"":                                     "no command given",
		"inspcet j":                            "did you mean inspect?",
		"frobnicate":                           `unknown command "frobnicate"; see redlock -h`,
		"-ttl 10s run j true":                  `flag "-ttl" must come after the command`,
		"run -tll 10s j true":                  "did you mean -ttl?",
		"run --skip_held j true":               "must be separate arguments",
		"run -skipheld j true":                 "did you mean -skip-held?",
		"run -xyzzy j true":                    `unknown flag "-xyzzy"; see redlock run -h`,
		"run -period day j true":               "belongs to redlock once",
		"run -fencing true sync job":           "write -fencing or -fencing=false",
		"run -ttl":                             "needs an argument",
		"run -ttl 30 j true":                   "write 30s",
		"run -wait never j true":               "forever is also accepted",
		"run j --ttl 10s true":                 "flags go before the lock name",
		"run –ttl 10s j true":                  "ASCII hyphen",
		"run j_ true":                          "ends with a space",
		"inspect -nodes a:1 -cert c.pem j":     "add -key FILE",
		"run -restart-guard 29s j true":        "-ttl 30s is longer than -restart-guard 29s",
		"run -loss-guard 29s j true":           "-ttl 30s is longer than -loss-guard 29s",
		"run -restart-guard 30 j true":         "write 30s",
		"run -restart-guard 600w j true":       "is too long",
		"doctor -ttl 2m -restart-guard 1m":     "-ttl 2m is longer than -restart-guard 1m:",
		"once j true":                          "needs -period",
		"once -keep 0s j true":                 "want at least -ttl",
		"once -keep 1s j true":                 "want at least -ttl",
		"once -keep 1d -tz UTC j true":         "-tz: this flag needs -period",
		"once -period year j true":             "use hour, day, week, month",
		"once -period day -tz CEST j true":     "IANA name",
		"once -period day -offset 1d j true":   "shorter than the period",
		"once -period 1m -skew 40s j true":     "at most half",
		"once -period day -for= j true":        "use an ID such as",
		"once -period day -for 9999-01-01 j x": "has not started",
	} {
		status, _, errs := runLine(line)
		assert.Equal(t, 64, status, line)
		assert.Contains(t, errs, want, line)
	}
}

func TestAPrefixFromAFileWithCRLFIsRejected(t *testing.T) {
	t.Setenv("REDLOCK_PREFIX", "locks:\r")
	for _, command := range commands {
		status, _, errs := apptest.Run(command, "j", "true")
		assert.Equal(t, 64, status, command)
		assert.Contains(t, errs, `REDLOCK_PREFIX: "locks:\r" contains a carriage return`, command)
	}
}

func TestAMisplacedNodeListDoesNotShowItsPassword(t *testing.T) {
	for _, line := range []string{
		"URL", "help URL", "-h URL", "run -h URL", "status -h URL j", "run -nodes_URL j true", "run -nodes:URL j true", "run -ttl URL j true",
		"run -nodes URL URL URL j true", "run -nodes URL, URL j true", "inspect -nodes URL URL j",
		"inspect -nodes-file URL j", "doctor URL", "plan URL", "plan -rtt URL", "run j -nodes=URL true",
	} {
		status, out, errs := runLine(strings.ReplaceAll(line, "URL", "redis://:hunter2@a:1"))
		assert.Equal(t, 64, status, line)
		assert.NotContains(t, out+errs, "hunter2", line)
	}
}

func TestACommandLineWithAJobNeverExitsZeroWithoutRunningIt(t *testing.T) {
	for _, line := range []string{
		"-version run j true", "-h run j true", "help run j true", "run -h j true", "run -h host -p 6379 j true",
		"once -h -frobnicate j true", "run -h j tool -h", "run j -h",
		"run j tool --generate-shell-completion", "run j -- tool --generate-shell-completion",
	} {
		status, _, errs := runLine(line)
		assert.Equal(t, 64, status, line)
		assert.Equal(t, strings.HasSuffix(line, "completion"), errs == "", line)
	}
}

func TestHelpAndVersionAloneExitZero(t *testing.T) {
	for want, lines := range map[string][]string{
		"redlock version ": {"version", "-version", "--version", "-v"},
		"EXIT STATUS":      {"run -h", "once --help", "help run", "-h once", "run -ttl 10s -h"},
		"COMMANDS":         {"-h", "help"},
	} {
		for _, line := range lines {
			status, out, errs := runLine(line)
			assert.Zero(t, status, "%s: %s", line, errs)
			assert.Contains(t, out, want, line)
		}
	}
}

func TestTheDefaultTTLOfDoctorIsTheRestartGuard(t *testing.T) {
	_, _, errs := runLine("doctor -restart-guard 10s")
	assert.Contains(t, errs, "no nodes", "the flags are valid")
}
