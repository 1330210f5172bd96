package e2e_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testkit/recipe"
)

// A host is an installation that follows the manual, with three nodes from redis.conf. Its files
// are in a temporary directory. Each program under /opt prints its name, and its argument or
// else its period.
type host struct {
	*testing.T
	masters fleet
	root    string
	env     []string // the variables of a shell in which the user runs the manual's commands
}

// startHost returns a host whose nodes stop when the test ends. oldNew lists replacements to make in
// redis.conf, as for [strings.NewReplacer].
func startHost(t *testing.T, oldNew ...string) *host {
	t.Helper()
	h := &host{T: t, root: t.TempDir()}

	// An included file overrides the defaults of package process. Each server keeps its own directory.
	conf := strings.NewReplacer(append(oldNew, "\ndir /var/lib/redis\n", "\n")...).Replace(recipe.File(t, recipe.RedisConf))
	h.masters = process.Nodes(t, 3, process.Config{Args: []string{"--include", h.write("/redis.conf", conf)}})

	nodes := strings.ReplaceAll(h.masters.urls(), "//", "//locks:"+recipe.LocksPassword+"@")
	h.write("/etc/redlock/nodes", strings.ReplaceAll(nodes, ",", "\n"))
	h.write("/var/lib/prometheus/node-exporter/other.prom", "")
	h.write("/usr/local/bin/redlock", "#!/bin/sh\nexec '"+strings.Join(role(t, "redlock", ""), "' '")+`' "$@"`)
	h.write("/usr/local/bin/logger", "#!/bin/sh\nexec cat >>"+h.root+`/journal-"$2"`)
	cli, err := exec.LookPath("redis-cli")
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(h.masters[0].Addr())
	h.write("/usr/local/bin/redis-cli", "#!/bin/sh\nexec "+cli+" -p "+port+` "$@"`)
	for _, name := range strings.Fields("settle poll rollup backup report digest sync invoice export import vacuum scheduler") {
		h.write("/opt/"+name+"/run", "#!/bin/sh\necho "+name+" ${1:-$REDLOCK_PERIOD}")
	}

	const restartGuard = "REDLOCK_RESTART_GUARD=30s" // left out, because the nodes have only just started
	h.write("/etc/redlock/env", h.relocate(strings.Replace(recipe.File(t, recipe.EnvFile), "export "+restartGuard, "", 1)))
	h.env = []string{h.relocate("PATH=/usr/local/bin:/usr/bin:/bin")}
	for _, variable := range recipe.Variables(t) {
		if variable != restartGuard {
			h.env = append(h.env, h.relocate(variable))
		}
	}
	return h
}

// write creates an executable file below the host's root, and returns its path.
func (h *host) write(name, content string) string {
	h.Helper()
	path := filepath.Join(h.root, name)
	require.NoError(h, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(h, os.WriteFile(path, []byte(content), 0o700))
	return path
}

// relocate moves the manual's paths below the host's root.
func (h *host) relocate(text string) string {
	for _, directory := range []string{"/etc/redlock/", "/opt/", "/usr/local/bin", "/var/backups/", "/var/lib/prometheus/"} {
		text = strings.ReplaceAll(text, directory, h.root+directory)
	}
	return text
}

// shell prepares a shell script, which ends at the first command that fails.
func (h *host) shell(script string) *call {
	h.Helper()
	c := h.masters.command(h.T, script)
	c.cmd.Path = "/bin/sh"
	c.cmd.Args = []string{"sh", "-ec", h.relocate(script)}
	c.cmd.Env = append(c.cmd.Env, "REDLOCK_NODES=", "REDLOCK_SKEW=0")
	c.cmd.Env = append(c.cmd.Env, h.env...)
	return c
}

// run runs a shell script, checks its exit status, and returns all of its output.
func (h *host) run(want int, script string) string {
	h.Helper()
	c := h.shell(script)
	require.Equal(h, want, c.run(), script)
	return c.output() + c.errors()
}

// journal returns what logger has received under the tag.
func (h *host) journal(tag string) string { return read(h.T, h.root+"/journal-"+tag) }

func (h *host) admin(s *process.Server) *redis.Client {
	return h.login(s, "default", recipe.AdminPassword)
}

// login returns a client for a server, which is closed when the test ends.
func (h *host) login(s *process.Server, user, password string) *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.Addr(), Username: user, Password: password, DialTimeout: limit, ReadTimeout: limit})
	h.Cleanup(func() { _ = client.Close() })
	return client
}

// restartAll kills every node, starts them again, and waits until they have loaded their data.
func (h *host) restartAll() {
	h.Helper()
	for _, s := range h.masters {
		require.NoError(h, s.Kill())
	}
	for _, s := range h.masters {
		require.NoError(h, s.Restart(true))
		client := h.login(s, "locks", recipe.LocksPassword)
		eventually(h.T, "the node has loaded its data", func() bool { return client.Ping(h.Context()).Err() == nil })
	}
}

func (h *host) assertNothingWasDenied() {
	h.Helper()
	for _, s := range h.masters {
		denials, err := h.admin(s).Do(h.Context(), "ACL", "LOG").Slice()
		require.NoError(h, err)
		assert.Empty(h, denials)
	}
}
