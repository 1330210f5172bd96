// Package launch starts a real-time cluster by the name of its backend.
package launch

import (
	"crypto/rand"
	"strings"

	"github.com/quorumlock/redlock/chaos/cluster"
)

// DefaultImage is the default container image of the docker backend.
const DefaultImage = "redis:8"

// KeyPrefix is the prefix of every key on user-supplied servers, so that an ACL can restrict a run
// to these keys.
const KeyPrefix = "redlock-chaos:"

// NewKeyPrefix returns [KeyPrefix] with a random part, which keeps concurrent runs apart.
func NewKeyPrefix() string { return KeyPrefix + strings.ToLower(rand.Text()[:8]) + ":" }

// Cluster starts the nodes. servers lists binaries for the process backend, images for the docker
// backend, and URLs for the urls backend. Any other backend gets embedded nodes.
func Cluster(backend string, servers []string, s cluster.Setup) (cluster.Cluster, error) {
	switch backend {
	case "process":
		return cluster.NewProcess(s, servers)
	case "docker":
		if len(servers) == 0 {
			servers = []string{DefaultImage}
		}
		return cluster.NewDocker(s, servers)
	case "urls":
		return cluster.NewURLs(s, servers)
	}
	return cluster.NewEmbedded(s)
}
