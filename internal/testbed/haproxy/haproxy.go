// Package haproxy runs HAProxy in TCP mode in front of a local server.
package haproxy

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/daemon"
	"github.com/quorumlock/redlock/internal/testbed/port"
)

// configFormat takes the proxy's address and the server's. The timeouts are those of Debian's
// haproxy.cfg. Without maxconn, HAProxy sizes its tables for the limit on open files.
const configFormat = `global
	maxconn 100
listen proxy
	mode tcp
	timeout connect 5s
	timeout client 50s
	timeout server 50s
	bind %s
	server only %s
`

// Start runs a proxy for the server at backend until the test ends, and returns the proxy's address.
// The proxy has no health checks and the default retries: if the server refuses a connection, the
// client waits while the proxy dials three more times, a second apart.
//
// Start skips the test if HAProxy is not installed, or fails it if the environment variable
// REDLOCK_REQUIRE contains "haproxy".
func Start(tb testing.TB, backend string) string {
	tb.Helper()
	program, err := daemon.Find("haproxy", "/usr/sbin")
	if err != nil {
		err = fmt.Errorf("%w (install HAProxy; Debian: apt install haproxy)", err)
	}
	testbed.Need(tb, "haproxy", err)

	frontend, err := port.Reserve(0)
	require.NoError(tb, err)
	tb.Cleanup(frontend.Release)

	d, err := daemon.New(syscall.SIGTERM)
	require.NoError(tb, err)
	tb.Cleanup(func() { require.NoError(tb, d.Stop()) })

	config := filepath.Join(d.Dir(), "haproxy.cfg")
	require.NoError(tb, os.WriteFile(config, fmt.Appendf(nil, configFormat, frontend.Addr(), backend), 0o600))
	require.NoError(tb, os.Chmod(config, 0o644)) // whatever the umask, because HAProxy may run as another user

	listens := func() bool {
		conn, err := net.Dial("tcp", frontend.Addr())
		return err == nil && conn.Close() == nil
	}
	require.NoError(tb, d.Start(tb.Context(), listens, program, "-db", "-f", config))
	return frontend.Addr()
}
