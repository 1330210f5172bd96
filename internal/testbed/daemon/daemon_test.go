package daemon_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock/internal/testbed/mariadb"
	"github.com/quorumlock/redlock/internal/testbed/postgres"
)

// helperEnv names a server. If it is set, the test binary starts that server, prints its DSN, and
// exits when standard input is closed.
const helperEnv = "REDLOCK_DAEMON_HELPER"

type server interface {
	DSN() string
	Stop() error
}

var servers = map[string]struct {
	need  func(testing.TB)
	start func(context.Context) (server, error)
}{
	"postgres": {postgres.Need, func(ctx context.Context) (server, error) { return postgres.Start(ctx) }},
	"mariadb":  {mariadb.Need, func(ctx context.Context) (server, error) { return mariadb.Start(ctx) }},
}

func TestMain(m *testing.M) {
	name := os.Getenv(helperEnv)
	if name == "" {
		os.Exit(m.Run())
	}
	s, err := servers[name].start(context.Background())
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println(s.DSN())
	_, _ = io.ReadAll(os.Stdin)
}

// running returns the processes whose arguments or working directory contain path.
func running(t *testing.T, path string) (found []string) {
	t.Helper()
	processes, err := filepath.Glob("/proc/[0-9]*")
	require.NoError(t, err)
	for _, p := range processes {
		arguments, _ := os.ReadFile(filepath.Join(p, "cmdline"))
		folder, _ := os.Readlink(filepath.Join(p, "cwd"))
		if strings.Contains(string(arguments), path) || strings.Contains(folder, path) {
			found = append(found, p)
		}
	}
	return found
}

// folder extracts the server's scratch folder from its DSN.
func folder(t *testing.T, dsn string) string {
	t.Helper()
	at := strings.Index(dsn, os.TempDir())
	require.GreaterOrEqual(t, at, 0, dsn)
	end := strings.Index(dsn[at:], "/data")
	require.Positive(t, end, dsn)
	return dsn[at : at+end]
}

func TestAStoppedServerLeavesNothing(t *testing.T) {
	for name, kind := range servers {
		t.Run(name, func(t *testing.T) {
			kind.need(t)
			s, err := kind.start(t.Context())
			require.NoError(t, err)
			dir := folder(t, s.DSN())
			require.NotEmpty(t, running(t, dir))
			require.NoError(t, s.Stop())
			require.Empty(t, running(t, dir))
			require.NoDirExists(t, dir)
			require.NoError(t, s.Stop())
		})
	}
}

func TestNoServerOutlivesAKilledProgram(t *testing.T) {
	for name, kind := range servers {
		t.Run(name, func(t *testing.T) {
			kind.need(t)
			self, err := os.Executable()
			require.NoError(t, err)
			helper := exec.Command(self)
			helper.Env = append(os.Environ(), helperEnv+"="+name)
			stdin, err := helper.StdinPipe()
			require.NoError(t, err)
			defer stdin.Close()
			stdout, err := helper.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, helper.Start())
			dsn, err := bufio.NewReader(stdout).ReadString('\n')
			require.NoError(t, err)
			dir := folder(t, dsn)
			defer os.RemoveAll(dir)
			require.NotEmpty(t, running(t, dir))

			require.NoError(t, helper.Process.Kill())
			_ = helper.Wait()
			require.Eventually(t, func() bool { return len(running(t, dir)) == 0 }, time.Minute, 10*time.Millisecond)
		})
	}
}

func TestACancelledContextAbortsStart(t *testing.T) {
	for name, kind := range servers {
		t.Run(name, func(t *testing.T) {
			kind.need(t)
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			_, err := kind.start(ctx)
			require.ErrorIs(t, err, context.Canceled)
		})
	}
}
