package redis_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// serversEnv names a comma-separated list of server binaries of other versions. .ci/servers
// downloads some and prints the list.
const serversEnv = "REDLOCK_SERVERS"

// otherServers returns the binaries that serversEnv names, or skips the test.
func otherServers(t *testing.T) []string {
	programs := strings.FieldsFunc(os.Getenv(serversEnv), func(r rune) bool { return r == ',' })
	if len(programs) == 0 {
		t.Skipf("%s names no servers (%s=$(.ci/servers FOLDER) does)", serversEnv, serversEnv)
	}
	return programs
}

// Old and new versions of Redis and Valkey must all pass the conformance rules.
func TestRedisNodeConformsOnServersOfOtherVersions(t *testing.T) {
	t.Parallel()
	for _, program := range otherServers(t) {
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			for _, version := range []int{2, 3} {
				conforms(t, functional, wiring{"", func(t *testing.T) (master, *redis.Options) {
					m := startServers(t, 1, process.Config{Command: []string{program}})[0]
					info, ok := m.Do("INFO", "server").(string)
					require.True(t, ok)
					t.Log(versionOf(info))
					o := m.Options()
					o.Protocol = version
					return m, o
				}})
			}
		})
	}
}

// versionOf returns the server's name and version fields from an INFO reply.
func versionOf(info string) (version string) {
	for line := range strings.Lines(info) {
		if name, value, _ := strings.Cut(strings.TrimSpace(line), ":"); strings.HasSuffix(name, "_version") && name != "gcc_version" || name == "server_name" {
			version += name + " " + value + "; "
		}
	}
	return version
}
