package migration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/soak"
)

// firstBlock returns the first code block in the given language of one of the repository's documents.
func firstBlock(t *testing.T, document, language string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", document))
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(text)
	require.NotNil(t, block)
	return string(block[1])
}

// sideOf returns the lines of a diff that are unchanged or start with mark.
func sideOf(diff, mark string) string {
	var side strings.Builder
	for line := range strings.Lines(diff) {
		if line[:1] == " " || line[:1] == mark {
			side.WriteString(line[1:])
		}
	}
	return side.String()
}

// build compiles a program in which the servers replace the loopback addresses, and returns the
// path of the executable.
func build(t *testing.T, source string, servers []*process.Server) string {
	next := 0
	source = regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(source, func(string) string {
		next++
		return servers[next-1].Addr()
	})
	require.Equal(t, len(servers), next)
	dir := t.TempDir()
	file, binary := filepath.Join(dir, "main.go"), filepath.Join(dir, "program")
	require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
	output, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, file).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return binary
}

// outputOf runs a program that must succeed.
func outputOf(t *testing.T, program string) string {
	output, err := exec.CommandContext(t.Context(), program).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return string(output)
}

func occupy(t *testing.T, name string, servers []*process.Server) {
	for _, s := range servers {
		_, err := s.Do("SET", name, "another server")
		require.NoError(t, err)
	}
}

func TestSoakTheGuidesProgramBehavesTheSameBeforeAndAfter(t *testing.T) {
	soak.Only(t)
	diff := firstBlock(t, "docs/migrating.md", "diff")
	for _, mark := range []string{"-", "+"} {
		t.Run("lines with "+mark, func(t *testing.T) {
			servers := process.Nodes(t, 1, process.Config{})
			program := build(t, sideOf(diff, mark), servers)
			assert.NotContains(t, outputOf(t, program), "another server")
			occupy(t, "report", servers)
			assert.Contains(t, outputOf(t, program), "another server")
		})
	}
}

func TestSoakTheREADMEsProgramRunsOrSkipsItsJob(t *testing.T) {
	soak.Only(t)
	servers := process.Nodes(t, 3, process.Config{})
	program := build(t, firstBlock(t, "README.md", "go"), servers)
	assert.Contains(t, outputOf(t, program), "settling")
	occupy(t, "settle", servers)
	assert.Contains(t, outputOf(t, program), "another server")
}

func TestSoakTheREADMEsProgramReportsMissingServersWithinSeconds(t *testing.T) {
	soak.Only(t)
	for name, fault := range map[string]func(*process.Server) error{
		"down": (*process.Server).Kill,
		"hung": (*process.Server).Pause,
	} {
		t.Run(name, func(t *testing.T) {
			servers := process.Nodes(t, 3, process.Config{})
			program := build(t, firstBlock(t, "README.md", "go"), servers)
			for _, s := range servers {
				require.NoError(t, fault(s))
			}

			timing := soak.Begin(t)
			began := time.Now()
			output, err := exec.CommandContext(t.Context(), program).CombinedOutput()
			assert.Less(timing, time.Since(began), 5*time.Second)
			require.Error(t, err)
			assert.Contains(t, string(output), "no quorum")
			assert.Contains(t, string(output), servers[0].Addr())
		})
	}
}
