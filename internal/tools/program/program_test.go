package program_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/internal/tools/program"
)

func TestATestIsNamedLikeGoRun(t *testing.T) {
	if !strings.Contains(os.Args[0], "go-build") {
		t.Skip("the test binary was not started by go test")
	}
	assert.Equal(t, "go run ./chaos", program.Command("./chaos"))
}

func TestCommandNamesTheProgramAsItWasStarted(t *testing.T) {
	args := os.Args
	t.Cleanup(func() { os.Args = args })
	cached := "/cache/ab/" + strings.Repeat("ab", 32) + "-d/chaos"
	for started, want := range map[string]string{
		"/tmp/go-build123/b001/exe/chaos": "go run ./chaos",
		cached:                            "go run ./chaos",
		"chaos":                           "chaos",
		"./chaos":                         "./chaos",
		"/opt/go-build/bin/chaos":         "/opt/go-build/bin/chaos",
	} {
		os.Args = []string{started}
		assert.Equal(t, want, program.Command("./chaos"))
	}
}

func TestVersionIsNeverEmpty(t *testing.T) {
	assert.NotEmpty(t, program.Version())
}
