// Package mariadb runs a local MariaDB server in a temporary folder. The server listens only on a
// Unix socket in that folder.
package mariadb

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/daemon"
)

// A Server is a running MariaDB server. Use [Start].
type Server struct{ daemon *daemon.Daemon }

// find returns the path of mariadbd. It also searches /usr/sbin, which is only in root's PATH.
func find() (string, error) { return daemon.Find("mariadbd", "/usr/sbin") }

// Need skips the test if MariaDB is not installed, or fails it if the environment variable
// REDLOCK_REQUIRE contains "mariadb".
func Need(tb testing.TB) {
	tb.Helper()
	_, err := find()
	if err != nil {
		err = fmt.Errorf("%w (install mariadb-server-core to run this)", err)
	}
	testbed.Need(tb, "mariadb", err)
}

// Start runs a server with an empty database and returns once it accepts connections;
// ctx bounds that wait. The caller must call Stop.
func Start(ctx context.Context) (*Server, error) {
	program, err := find()
	if err != nil {
		return nil, err
	}
	d, err := daemon.New(syscall.SIGKILL)
	if err != nil {
		return nil, err
	}
	s := &Server{d}
	if err := s.start(ctx, program); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

func (s *Server) start(ctx context.Context, program string) error {
	first := filepath.Join(s.daemon.Dir(), "first.sql")
	if err := os.WriteFile(first, []byte("CREATE DATABASE redlock;\n"), 0o644); err != nil {
		return fmt.Errorf("mariadb: %w", err)
	}
	return s.daemon.Start(ctx, s.ready, program, "--no-defaults",
		"--datadir="+s.daemon.Dir(), "--socket="+s.socket(), "--skip-networking",
		"--skip-grant-tables", // no accounts; the folder's permissions restrict access
		"--init-file="+first,
		"--innodb-flush-log-at-trx-commit=2", // faster; only a machine crash could lose data
		"--innodb-log-file-size=8M",
	)
}

func (s *Server) socket() string { return filepath.Join(s.daemon.Dir(), "socket") }

// ready reports whether the server sends a protocol version 10 handshake on a new connection.
func (s *Server) ready() bool {
	conn, err := net.DialTimeout("unix", s.socket(), time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	var greeting [5]byte // 3-byte length, sequence number, protocol version
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, err = io.ReadFull(conn, greeting[:])
	return err == nil && greeting[4] == 10
}

// DSN returns a go-sql-driver/mysql connection string with full privileges. Callers may append
// parameters, such as "?clientFoundRows=true".
func (s *Server) DSN() string { return fmt.Sprintf("root@unix(%s)/redlock", s.socket()) }

// Stop stops the server and deletes its data. Calling it again does nothing.
func (s *Server) Stop() error { return s.daemon.Stop() }
