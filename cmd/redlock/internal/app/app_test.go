package app_test

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/cmd/redlock/internal/app/apptest"
)

func TestAnUnknownCommandIsAUsageError(t *testing.T) {
	status, _, errs := apptest.Run("frobnicate")
	assert.Equal(t, 64, status)
	assert.Contains(t, errs, "frobnicate")
}

func TestAWrongFlagOfACommandIsAUsageError(t *testing.T) {
	status, out, errs := apptest.Run("doctor", "-ttl", "5")
	assert.Equal(t, 64, status)
	assert.Contains(t, errs, "unit")
	assert.Empty(t, out)
}

func TestAWrongVariableIsAUsageErrorThatNamesIt(t *testing.T) {
	t.Setenv("REDLOCK_NODE_TIMEOUT", "5")
	for _, command := range []string{"run", "once", "inspect", "unlock", "repair", "doctor", "plan"} {
		status, out, errs := apptest.Run(command, "name", "true")
		assert.Equal(t, 64, status, command)
		assert.Contains(t, errs, "REDLOCK_NODE_TIMEOUT")
		assert.Empty(t, out)
	}
}

func TestEveryCommandRejectsAnInvalidRetryFor(t *testing.T) {
	for value, want := range map[string]string{
		"-1":     "is negative: use 0",
		"-1s":    "is negative: use 0",
		"5":      "has no unit",
		"87601h": "is too long",
	} {
		t.Setenv("REDLOCK_RETRY_FOR", value)
		for _, command := range commands {
			status, _, errs := apptest.Run(command, "name", "true")
			assert.Equal(t, 64, status, command)
			assert.Regexp(t, "REDLOCK_RETRY_FOR: .* "+want, errs)

			status, _, errs = apptest.Run(command, "-retry-for", value, "name", "true")
			assert.Equal(t, 64, status, command)
			assert.Regexp(t, "-retry-for: .* "+want, errs)
		}
	}
}

var commands = []string{"run", "once", "status", "skip", "forget", "inspect", "unlock", "repair", "doctor", "plan"}

func TestTheManualHasAllCommandsAndFlags(t *testing.T) {
	status, manual, _ := apptest.Run("man")
	assert.Zero(t, status)
	assert.NotContains(t, manual, "\t", "man wraps the flags itself")
	manual = strings.ReplaceAll(manual, `\-`, "-")
	_, shared, found := strings.Cut(manual, ".SH \"CONNECTION FLAGS\"\n")
	require.True(t, found)
	for _, command := range commands {
		_, help, _ := apptest.Run(command, "-h")
		_, section, found := strings.Cut(manual, `.SH "REDLOCK `+strings.ToUpper(command)+"\"\n")
		require.True(t, found, command)
		section, _, _ = strings.Cut(section, ".SH \"REDLOCK ")
		withoutDetails, _, _ := strings.Cut(help, "\nEXIT STATUS:")
		flags := regexp.MustCompile(`(?m)^   (-[a-z-]+)`).FindAllStringSubmatch(withoutDetails, -1)
		assert.Greater(t, len(flags), 10, help)
		for _, f := range flags {
			if f[1] != "-help" {
				assert.Regexp(t, `(?m)^\.B `+f[1]+`\b`, section+shared)
			}
		}
		assert.Contains(t, section, "\nredlock "+command+" ", "an example")
		assert.Contains(t, section, "\n.B EXIT STATUS\n")
	}
	if groff, err := exec.LookPath("groff"); err == nil {
		check := exec.Command(groff, "-man", "-ww", "-z")
		check.Stdin = strings.NewReader(manual)
		said, err := check.CombinedOutput()
		require.NoError(t, err)
		assert.Empty(t, string(said))
	}
}

// The test reads the source of the page, because older versions of groff hide both mistakes.
func TestFlagsAndExamplesCanBeCopiedFromTheManual(t *testing.T) {
	_, manual, _ := apptest.Run("man")
	assert.Contains(t, manual, `redlock unlock \(aqsettle#done:2026\-12\-25\(aq`)
	assert.Empty(t, regexp.MustCompile(".*['`^~].*").FindAllString(manual, -1), "groff replaces these characters")

	preamble, _, _ := strings.Cut(manual, ".SH NAME")
	assert.Regexp(t, `(?s)^\.TH .*\n\.nh\n.*\.nr HY 0\n`, preamble, "TH resets the hyphenation")
}

func TestHelpShowsTheFlagsBeforeTheDetails(t *testing.T) {
	for _, command := range append(commands, "man", "version", "completion", "") {
		_, help, _ := apptest.Run(strings.Fields(command + " -h")...)
		summary, rest, found := strings.Cut(help, "OPTIONS:\n")
		require.True(t, found, command)
		assert.Less(t, strings.Count(summary, "\n"), 39, "the first flag of %q must be within 40 lines", command)

		if slices.Contains(commands, command) {
			assert.Contains(t, summary, "\n      redlock "+command+" ", "an example")
			assert.Equal(t, "EXIT STATUS:", regexp.MustCompile(`(?m)^\S.*`).FindString(rest), command)
		}
	}
}

func TestTheManualHasEveryParagraphOfTheHelp(t *testing.T) {
	_, manual, _ := apptest.Run("man")
	manual = strings.NewReplacer(`\-`, "-", `\(aq`, "'", `\(ga`, "`", `\(ha`, "^", `\(ti`, "~", `\e`, `\`, `\&`, "").Replace(manual)
	for _, command := range commands {
		_, help, _ := apptest.Run(command, "-h")
		parts := regexp.MustCompile(`(?s)DESCRIPTION:\n(.*)OPTIONS:\n.*?(EXIT STATUS:.*)`).FindStringSubmatch(help)
		require.NotNil(t, parts, command)
		for _, line := range strings.Split(parts[1]+parts[2], "\n") {
			assert.Contains(t, manual, strings.Trim(line, " :"), command)
		}
	}
}

func TestHelpFitsATerminal(t *testing.T) {
	for _, command := range append(commands, "man", "version", "completion", "") {
		_, help, _ := apptest.Run(strings.Fields(command + " -h")...)
		require.Contains(t, help, "OPTIONS:", command)
		for _, line := range strings.SplitAfter(help, "\n") {
			assert.LessOrEqual(t, len(line), 81, line)
		}
	}
}
