// Package process runs Redis and Valkey servers as local processes, which can be killed, paused,
// resumed, and restarted with or without their data. It can also inspect a server without a client
// library, to verify what a client did.
//
// The servers exit with the program that started them, even after a crash.
package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/port"
	"github.com/quorumlock/redlock/internal/testbed/scratch"
)

// These timeouts only guard against hangs. A slow machine must not reach them.
const (
	startTimeout  = time.Minute
	killTimeout   = time.Minute
	outputTimeout = killTimeout / 2 // in case a child process keeps the output pipe open
)

const (
	termTimeout = 2 * time.Second // between SIGTERM and SIGKILL; reaching it is not an error
	pollEvery   = time.Millisecond
)

// ErrNotRunning is returned by operations on a process that has exited.
var ErrNotRunning = errors.New("process: the server is not running")

// A Server is a server process whose address and data folder stay the same across restarts. Its
// methods are safe for concurrent use. Create a Server with [Start] or [Nodes].
type Server struct {
	config  Config
	ports   []*port.Reservation // the plain port, then the TLS port if there is one
	dir     string
	tempDir *scratch.Folder // nil if Config.Dir is set
	log     Tail
	child   atomic.Pointer[Child] // the most recently started process

	mu      sync.Mutex // serializes state changes, including their waits for the process
	stopped bool       // guarded by mu: Stop was called
}

// Start runs a server and waits until it answers or ctx ends. The caller must call Stop. If the
// calling program is killed first, the server dies too, and a later run removes its temporary
// folder.
func Start(ctx context.Context, config Config) (*Server, error) {
	if err := config.find(); err != nil {
		return nil, err
	}
	s := &Server{config: config, dir: config.Dir}
	err := s.prepare()
	if err == nil {
		err = s.launch(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// prepare reserves the server's ports and creates its temporary folder, if it needs one.
func (s *Server) prepare() error {
	numbers := []int{s.config.Port}
	if s.config.TLS != nil {
		numbers = append(numbers, 0)
	}
	for _, number := range numbers {
		p, err := port.Reserve(number)
		if err != nil {
			return fmt.Errorf("process: %w", err)
		}
		s.ports = append(s.ports, p)
	}
	if s.dir != "" {
		return nil
	}
	tempDir, err := scratch.New()
	if err == nil {
		s.tempDir, s.dir = tempDir, tempDir.Path()
	}
	return err
}

// launch starts the process and waits until it answers. On failure it kills the process.
func (s *Server) launch(ctx context.Context) error {
	child, err := spawn(&s.config, s.ports, s.dir, &s.log)
	if err != nil {
		return err
	}
	s.child.Store(child)
	if err := s.ready(ctx, child); err != nil {
		return fmt.Errorf("process: start %s: %w\n%s", s.Addr(), errors.Join(err, child.Kill()), s.Log())
	}
	return nil
}

func spawn(config *Config, ports []*port.Reservation, dir string, log *Tail) (*Child, error) {
	args := slices.Concat(config.command(), config.arguments(ports, dir))
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), config.Env...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.WaitDelay = outputTimeout
	return StartChild(cmd)
}

// ready waits until the server answers.
func (s *Server) ready(ctx context.Context, child *Child) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		err := ping(s.Addr())
		if err == nil && child.alive() {
			return nil
		}
		select {
		case <-child.ended:
			return fmt.Errorf("%w: %w", ErrNotRunning, child.status)
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(pollEvery):
		}
	}
}

// Addr returns host:port, the same over all restarts.
func (s *Server) Addr() string { return s.ports[0].Addr() }

// SecureAddr returns host:port where the server speaks TLS, the same over all restarts, or
// "" without Config.TLS.
func (s *Server) SecureAddr() string {
	if s.config.TLS == nil {
		return ""
	}
	return s.ports[1].Addr()
}

// String returns Addr.
func (s *Server) String() string { return s.Addr() }

// Dir returns the data folder.
func (s *Server) Dir() string { return s.dir }

// Pid returns the ID of the most recently started process, which may have exited.
func (s *Server) Pid() int { return s.child.Load().Pid() }

// Alive reports whether the process is running or paused.
func (s *Server) Alive() bool { return s.child.Load().alive() }

// Paused reports whether the kernel has stopped the process.
func (s *Server) Paused() (bool, error) {
	state, err := state(s.Pid())
	return state == 'T', err
}

// Log returns the most recent output of the server, across restarts.
func (s *Server) Log() string { return s.log.String() }

// Kill sends SIGKILL and waits for the process to exit. It returns nil if it has already exited.
func (s *Server) Kill() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Kill()
}

// Pause sends SIGSTOP and waits until the process has stopped. The kernel still accepts connections
// and buffers requests, but the server does not reply.
func (s *Server) Pause() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Pause()
}

// Resume continues a paused process, which then executes the buffered requests. It does nothing to
// a process that is not paused.
func (s *Server) Resume() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Resume()
}

// Restart kills the process if it is running, and starts it at the same address. Unless keep is
// true, it first deletes the data files. A server without AppendOnly loses its keys either way.
func (s *Server) Restart(keep bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return ErrNotRunning
	}
	if err := s.child.Load().Kill(); err != nil {
		return err
	}
	if !keep {
		if err := removeData(s.dir); err != nil {
			return err
		}
	}
	return s.launch(context.Background())
}

// removeData deletes only the server's data files, because dir may belong to the caller.
func removeData(dir string) error {
	for _, name := range []string{"appendonlydir", "appendonly.aof", "dump.rdb"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("process: forget: %w", err)
		}
	}
	return nil
}

// Stop stops the server permanently with SIGTERM, followed by SIGKILL after a timeout. It removes
// the data folder if that folder is temporary. Calling it again does nothing.
func (s *Server) Stop() error { return s.stop(termTimeout) }

func (s *Server) stop(grace time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return nil
	}
	s.stopped = true
	err := s.child.Load().End(syscall.SIGTERM, grace)
	for _, p := range s.ports {
		p.Release()
	}
	if s.tempDir != nil {
		err = errors.Join(err, s.tempDir.Remove())
	}
	return err
}
