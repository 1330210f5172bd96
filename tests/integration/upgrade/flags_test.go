package upgrade

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// removedOnPurpose lists the commands, flags and variables of the release whose removal has a row
// in CHANGELOG.md. An entry is spelled as the test reports it, such as "cmd/redlock run -grace".
var removedOnPurpose = []string{}

// A section of a help text ends at the next line that is not indented. Other sections have prose
// whose lines can start with a flag.
var (
	flagSection    = regexp.MustCompile(`(?m)^(?:Flags|OPTIONS|GLOBAL OPTIONS):\n(?:(?:[ \t].*)?\n)*`)
	commandSection = regexp.MustCompile(`(?m)^COMMANDS:\n(?: .*\n)*`)

	flagNames    = regexp.MustCompile(`(?m)^ {2,3}(-[\w-]+(?:, -[\w-]+)*)`)
	variableName = regexp.MustCompile(`\$REDLOCK_\w+`)
	commandName  = regexp.MustCompile(`(?m)^ {3}([a-z][\w-]*) `)
)

func TestTheCommandsKeepTheFlagsOfTheRelease(t *testing.T) {
	for _, program := range []string{"cmd/redlock", "chaos", "bench"} {
		t.Run(program, func(t *testing.T) {
			released := documentedNames(t, build(t, release.directory(t), "./"+program))
			current := documentedNames(t, build(t, workingTree, "./"+program))

			for _, name := range released {
				entry := program + " " + name
				if !slices.Contains(current, name) && !slices.Contains(removedOnPurpose, entry) {
					t.Errorf("the release has %q, but the current help does not", entry)
				}
			}
		})
	}
}

func TestOnlyTheListOfFlagsCountsAsDocumentedFlags(t *testing.T) {
	const text = `DESCRIPTION:
   -before is prose.

OPTIONS:
   -q, -quiet  print less; see
               -wrapped [$REDLOCK_QUIET]

   connection

   -ca file    certificates

LIMITS:
   -after is prose about $REDLOCK_OTHER.
`
	assert.Equal(t, []string{"-q", "-quiet", "-ca", "$REDLOCK_QUIET"}, flagsAndVariables(text))
}

// documentedNames returns the flags and environment variables in a program's help, and each of its
// commands, both alone and followed by each of that command's flags and variables.
func documentedNames(t *testing.T, program string) []string {
	t.Helper()
	text := help(t, program)
	names := flagsAndVariables(text)
	require.NotEmpty(t, names, text)

	for _, match := range commandName.FindAllStringSubmatch(commandSection.FindString(text), -1) {
		command := match[1]
		flags := flagsAndVariables(help(t, program, command))
		require.NotEmpty(t, flags, command)

		names = append(names, command)
		for _, flag := range flags {
			names = append(names, command+" "+flag)
		}
	}
	return names
}

// flagsAndVariables returns the flags of a help text, with their aliases and environment variables.
func flagsAndVariables(text string) []string {
	section := flagSection.FindString(text)

	var names []string
	for _, match := range flagNames.FindAllStringSubmatch(section, -1) {
		names = append(names, strings.Split(match[1], ", ")...)
	}
	return append(names, variableName.FindAllString(section, -1)...)
}

func help(t *testing.T, program string, command ...string) string {
	t.Helper()
	text, err := exec.CommandContext(t.Context(), program, append(command, "-h")...).CombinedOutput()
	require.NoError(t, err, "%s", text)
	return string(text)
}
