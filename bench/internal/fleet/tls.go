package fleet

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"

	"github.com/quorumlock/redlock/internal/testbed/process"
)

// A TLSFleet is a Fleet whose servers also accept TLS connections.
type TLSFleet struct {
	*Fleet
	TLSAddrs []string
	Config   *tls.Config // trusts the servers' certificate
}

// StartTLS starts n redis-server processes with a temporary certificate.
// The caller must call Close.
func StartTLS(ctx context.Context, n int) (*TLSFleet, error) {
	dir, err := os.MkdirTemp("", "redlock-bench-tls-")
	if err != nil {
		return nil, fmt.Errorf("fleet: %w", err)
	}
	authority, err := process.NewAuthority(dir)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("fleet: %w", err), os.RemoveAll(dir))
	}
	f, err := startProcesses(ctx, n, authority)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	f.cleanup = func() { _ = os.RemoveAll(dir) }
	secure := &TLSFleet{Fleet: f, Config: authority.Client()}
	for _, node := range f.Nodes {
		secure.TLSAddrs = append(secure.TLSAddrs, node.(*server).SecureAddr())
	}
	return secure, nil
}
