// Package recipe reads configuration and command lines from the manual and the examples, so that
// tests run what users paste. Its functions fail the test if a recipe is missing.
package recipe

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// File returns the content of a file. The name is relative to the root of the repository.
func File(t *testing.T, name string) string {
	t.Helper()
	directory, err := os.Getwd()
	require.NoError(t, err)
	for !isRoot(directory) {
		parent := filepath.Dir(directory)
		require.NotEqual(t, directory, parent, "the test does not run in the repository")
		directory = parent
	}
	content, err := os.ReadFile(filepath.Join(directory, name))
	require.NoError(t, err)
	return string(content)
}

func isRoot(directory string) bool {
	_, err := os.Stat(filepath.Join(directory, "go.work"))
	return err == nil
}

// Code returns the concatenated code blocks between a heading of a Markdown page and the next heading.
func Code(t *testing.T, page, heading string) string {
	t.Helper()
	return strings.Join(Blocks(t, page, heading), "")
}

// Blocks is like [Code], but returns each code block separately.
func Blocks(t *testing.T, page, heading string) []string {
	t.Helper()
	var blocks []string
	var inSection, inBlock bool
	for line := range strings.Lines(File(t, page)) {
		switch {
		case strings.HasPrefix(line, "```"):
			inBlock = !inBlock
			if inBlock && inSection {
				blocks = append(blocks, "")
			}
		case inBlock && inSection:
			blocks[len(blocks)-1] += line
		case !inBlock && strings.HasPrefix(line, "#"):
			inSection = strings.Trim(line, "# \n") == heading
		}
	}
	require.NotEmpty(t, blocks, "%s has no code under the heading %q", page, heading)
	return blocks
}

// Lines returns the lines of a configuration file that are neither empty nor comments.
func Lines(text string) []string {
	var lines []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}

// Args returns the arguments that a shell, such as "sh" or "bash", passes to redlock in a command
// line. The command line may pipe the output to logger.
func Args(t *testing.T, shell, commandLine string) []string {
	t.Helper()
	const functions = `redlock() { printf '%s\0' "$@"; }; logger() { cat; }; `
	words, err := exec.Command(shell, "-c", functions+commandLine).Output()
	require.NoError(t, err, commandLine)
	require.NotEmpty(t, words, "%s does not run redlock", commandLine)
	return strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")
}

// RedisConf is the name of the recommended configuration of a server.
const RedisConf = "examples/deploy/redis.conf"

// The placeholders that [RedisConf] has for passwords. Tests use them unchanged.
const (
	AdminPassword  = "ADMIN_PASSWORD"
	LocksPassword  = "LOCKS_PASSWORD"
	DoctorPassword = "DOCTOR_PASSWORD"
)

// SetUser returns the command that creates a user of [RedisConf] on a running server. The rules are
// appended to those of the file.
func SetUser(t *testing.T, user string, rules ...string) []string {
	t.Helper()
	for _, line := range Lines(File(t, RedisConf)) {
		if own, ok := strings.CutPrefix(line, "user "+user+" "); ok {
			return append(strings.Fields("ACL SETUSER "+user+" "+own), rules...)
		}
	}
	require.FailNow(t, "a user is missing", "%s has no user %s", RedisConf, user)
	return nil
}
