package e2e_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

func TestTheImageCommandRunsItsJob(t *testing.T) {
	var args []string
	require.NoError(t, json.Unmarshal([]byte(setting(t, "Dockerfile", `CMD (.*)`)), &args))
	require.Equal(t, setting(t, "Dockerfile", `COPY run (.*)`), args[len(args)-1])
	c := start(t).command(t, append(args[:len(args)-1], "echo", "runs")...)
	assert.Zero(t, c.run())
	assert.Equal(t, "runs\n", c.output())
}

// The test copies files into an empty root directory, following the Dockerfile. A test CA replaces
// the image's public CAs.
func TestTheImageTrustsPublicCAsAndKnowsTimeZones(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the command again without cgo; .ci/soak runs it")
	}
	testbed.Need(t, "process", exec.Command("chroot", "/", "true").Run())
	authority, err := process.NewAuthority(t.TempDir())
	require.NoError(t, err)
	server := process.Nodes(t, 1, process.Config{TLS: authority})[0]

	program := filepath.Join(t.TempDir(), "redlock")
	compile := exec.Command("go", "build", "-trimpath", "-o", program, "..")
	compile.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := compile.CombinedOutput()
	require.NoError(t, err, string(out))

	root := t.TempDir()
	builder := map[string]string{"/usr/local/bin/redlock": read(t, program), "/etc/ssl/certs/ca-certificates.crt": string(authority.PEM)}
	for _, line := range regexp.MustCompile(`(?m)^COPY --from=redlock (\S+) (\S+)$`).FindAllStringSubmatch(read(t, deploy+"Dockerfile"), -1) {
		for source, content := range builder {
			if rest, copied := strings.CutPrefix(source, line[1]); copied {
				target := filepath.Join(root, line[2], rest)
				require.NoError(t, os.MkdirAll(filepath.Dir(target), 0o700))
				require.NoError(t, os.WriteFile(target, []byte(content), 0o700))
			}
		}
	}
	inImage := func(args string) string {
		cmd := exec.Command("chroot", append([]string{root, "/usr/local/bin/redlock"}, strings.Fields(args)...)...)
		cmd.Env = []string{"REDLOCK_NODES=rediss://" + server.SecureAddr(), "REDLOCK_NODE_TIMEOUT=1m", "REDLOCK_TTL=10m"}
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	assert.Regexp(t, `settle +free`, inImage("inspect settle"))
	assert.Contains(t, inImage("once -period day -tz Europe/Berlin settle /absent"), `cannot start "/absent"`)

	require.NoError(t, os.RemoveAll(filepath.Join(root, "etc")))
	assert.Contains(t, inImage("inspect settle"), "unknown authority")
}
