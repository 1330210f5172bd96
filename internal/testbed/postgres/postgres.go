// Package postgres runs a local PostgreSQL server in a temporary folder. The server listens only on
// a Unix socket in that folder.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/quorumlock/redlock/internal/testbed"
	"github.com/quorumlock/redlock/internal/testbed/daemon"
)

// A Server is a running PostgreSQL server. Use [Start].
type Server struct{ daemon *daemon.Daemon }

// Folders is a glob pattern of the folders to search if postgres is not in PATH, as on Debian.
var Folders = "/usr/lib/postgresql/*/bin"

func find() (string, error) {
	path, err := daemon.Find("postgres", Folders)
	if err != nil {
		return "", fmt.Errorf("%w (install PostgreSQL; Debian: apt install postgresql)", err)
	}
	return path, nil
}

// Need skips the test if PostgreSQL is not installed, or fails it if the environment variable
// REDLOCK_REQUIRE contains "postgres".
func Need(tb testing.TB) {
	tb.Helper()
	_, err := find()
	testbed.Need(tb, "postgres", err)
}

// Start runs a server with an empty database and returns once it accepts connections;
// ctx bounds that wait. The caller must call Stop.
func Start(ctx context.Context) (*Server, error) {
	program, err := find()
	if err != nil {
		return nil, err
	}
	d, err := daemon.New(syscall.SIGQUIT) // immediate shutdown, including child processes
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
	dir := s.daemon.Dir()
	initdb := filepath.Join(filepath.Dir(program), "initdb")
	err := s.daemon.Run(ctx, initdb, "-D", dir, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
	if err != nil {
		return err
	}
	return s.daemon.Start(ctx, s.ready, program, "-D", dir, "-k", dir, "-p", "5432",
		"-c", "listen_addresses=",
		"-c", "fsync=off", // faster; only a machine crash could lose data
		"-c", "dynamic_shared_memory_type=mmap", // uses files in dir, which Stop removes
	)
}

// ready reports whether the server accepts connections. Like pg_ctl, it reads the status from the
// eighth line of the pid file.
func (s *Server) ready() bool {
	text, err := os.ReadFile(filepath.Join(s.daemon.Dir(), "postmaster.pid"))
	lines := strings.Split(string(text), "\n")
	return err == nil && len(lines) > 7 && strings.TrimSpace(lines[7]) == "ready"
}

// DSN returns a superuser connection string for pgx, lib/pq or psql. Callers may append settings,
// such as " application_name=job".
func (s *Server) DSN() string {
	return fmt.Sprintf("host=%s port=5432 user=postgres dbname=postgres", s.daemon.Dir())
}

// Stop stops the server and deletes its data. Calling it again does nothing.
func (s *Server) Stop() error { return s.daemon.Stop() }
