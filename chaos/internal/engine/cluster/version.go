package cluster

import (
	"context"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// unknownServer describes a server that does not answer INFO, for example because its user lacks the
// permission.
const unknownServer = "unidentified servers"

// Servers returns the kind and version of the server of each of the cluster's nodes, such as
// "Redis 7.0.15". It contacts no node.
func Servers(c Cluster, nodes int) []string {
	if c, ok := c.(interface{ serverVersions() []string }); ok {
		return c.serverVersions()
	}
	return slices.Repeat([]string{"simulated nodes"}, nodes)
}

func (c *proxied) serverVersions() []string { return c.versions }

func (n *processServer) version() string { return versionAt(n.Addr()) }
func (n *dockerServer) version() string  { return versionAt(n.Addr()) }

func (u *urlServer) version() string {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return versionIn(u.direct.Info(ctx, "server").Val()) // an error leaves the server unidentified
}

// versionAt asks the local server at addr for its kind and version.
func versionAt(addr string) string {
	reply, _ := process.Do(addr, "INFO", "server") // an error leaves the server unidentified
	info, _ := reply.(string)
	return versionIn(info)
}

// versionIn returns the server's kind and version from a reply to INFO SERVER.
func versionIn(info string) string {
	// Valkey also reports the version of Redis with which it is compatible.
	for _, kind := range []string{"Valkey", "Redis"} {
		for line := range strings.Lines(info) {
			if version, ok := strings.CutPrefix(line, strings.ToLower(kind)+"_version:"); ok {
				return kind + " " + humanize.Shortened(strings.TrimSpace(version), 40)
			}
		}
	}
	return unknownServer
}

// version does not use INFO, because the reply of an embedded server imitates Redis.
func (*embeddedServer) version() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/alicebob/miniredis/v2" {
				return "miniredis " + strings.TrimPrefix(module.Version, "v")
			}
		}
	}
	return "miniredis"
}
