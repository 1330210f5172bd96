// Package process runs Redis and Valkey servers as processes of this machine and
// does to them what happens to servers: they are killed, stopped, continued and
// restarted with or without their data. It also looks into a server without any
// client library, to check what a client did.
//
// No process is left behind, whatever becomes of the program that started it.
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

	"github.com/quorumlock/redlock/chaos/testbed/port"
	"github.com/quorumlock/redlock/chaos/testbed/scratch"
)

// These timeouts only guard against hangs. A slow machine must not reach them.
const (
	startTimeout  = time.Minute
	killTimeout   = time.Minute
	outputTimeout = killTimeout / 2 // for a child of the server that keeps its output open
)

const (
	termTimeout = 2 * time.Second // between SIGTERM and SIGKILL; reaching it is not an error
	pollEvery   = time.Millisecond
)

// ErrNotRunning is the error of doing something to a process that has ended.
var ErrNotRunning = errors.New("process: the server is not running")

// A Server is a server at one address with one data folder, over all its
// restarts. Its methods are safe for concurrent use. Use [Start] or [Nodes].
type Server struct {
	config  Config
	ports   []*port.Reservation // in clear, and with TLS
	dir     string
	tempDir *scratch.Folder // dir, if it is a temporary one
	log     Tail
	child   atomic.Pointer[Child] // the latest

	mu      sync.Mutex // held by what changes the state, while it waits for the process
	stopped bool       // guarded by mu: Stop was called
}

// Start runs a server and returns once it answers; ctx bounds that wait. The
// caller must call Stop; if it is killed first, the process is too, and what is left
// is a temporary folder that the next Start removes.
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

// prepare gets the server's ports and its folder.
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

// launch starts the process and waits until it answers. If that fails no
// process is left.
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

// spawn starts a server.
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

// Pid returns the process id, of the last process if none is running.
func (s *Server) Pid() int { return s.child.Load().Pid() }

// Alive reports whether the process exists. A paused one does.
func (s *Server) Alive() bool { return s.child.Load().alive() }

// Paused reports whether the kernel has stopped the process.
func (s *Server) Paused() (bool, error) {
	state, err := state(s.Pid())
	return state == 'T', err
}

// Log returns the end of what the server has printed, over all restarts.
func (s *Server) Log() string { return s.log.String() }

// Kill ends the process with SIGKILL and returns when it is gone. A process
// that has ended already is no error.
func (s *Server) Kill() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Kill()
}

// Pause stops the process with SIGSTOP and returns when it is stopped: from then
// on the kernel accepts connections and takes bytes, and nothing is answered.
func (s *Server) Pause() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Pause()
}

// Resume continues a paused process, which then carries out what has arrived.
// It does nothing to a process that is not paused.
func (s *Server) Resume() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.child.Load().Resume()
}

// Restart kills the process if there is one, and starts it at the same address,
// with its data folder as the kill left it or, unless keep is true, without
// data. With keep, too, a server without AppendOnly has forgotten everything.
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

// removeData deletes what servers keep in their folder, and nothing else: it may be
// the caller's.
func removeData(dir string) error {
	for _, name := range []string{"appendonlydir", "appendonly.aof", "dump.rdb"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("process: forget: %w", err)
		}
	}
	return nil
}

// Stop ends the process for good: SIGTERM, then SIGKILL if it takes too long. It
// removes the data folder if that is a temporary one. Calling it again does
// nothing.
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
