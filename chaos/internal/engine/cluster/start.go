package cluster

import (
	"crypto/rand"
	"strings"
)

// DefaultImage is the default container image of the docker backend.
const DefaultImage = "redis:8"

// KeyPrefix is the prefix of every key on user-supplied servers, so that an ACL can restrict a run
// to these keys.
const KeyPrefix = "redlock-chaos:"

// NewKeyPrefix returns [KeyPrefix] with a random part, which keeps concurrent runs apart.
func NewKeyPrefix() string { return KeyPrefix + strings.ToLower(rand.Text()[:8]) + ":" }

// Start starts the nodes. servers lists binaries for the process backend, images for the docker
// backend, and URLs for the urls backend. Any other backend gets embedded nodes.
func Start(backend string, servers []string, s Setup) (Cluster, error) {
	switch backend {
	case "process":
		return NewProcess(s, servers)
	case "docker":
		if len(servers) == 0 {
			servers = []string{DefaultImage}
		}
		return NewDocker(s, servers)
	case "urls":
		return NewURLs(s, servers)
	}
	return NewEmbedded(s)
}
