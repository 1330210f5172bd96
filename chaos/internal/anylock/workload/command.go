package workload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/chaos/driver"
	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

var errCannotStart = errors.New("the command cannot start")

// A Command is a [driver.Locker] that runs a wrapper such as flock once for each attempt. The
// wrapper gets the probe as its job, and has the lock for as long as the probe runs.
type Command struct {
	Line string   // a shell command, to which the probe and its arguments are appended
	Env  []string // added to the environment

	running sync.WaitGroup // counts the attempts whose processes have not ended
	stderr  output

	mu      sync.Mutex
	current *session // the latest attempt's session, or nil; guarded by mu
	closed  bool     // guarded by mu
}

// TryAcquire starts the command, and returns when the probe has connected or the command has
// exited. A command that fails without an error message is taken to have found the lock held.
func (c *Command) TryAcquire(ctx context.Context, name string, ttl time.Duration) (driver.Lock, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errCannotStart, err)
	}
	defer listener.Close()
	j := &job{ttl: ttl}
	if err := c.start(j, name, listener.Addr().String()); err != nil {
		return nil, fmt.Errorf("%w: %w", errCannotStart, err)
	}
	defer context.AfterFunc(ctx, j.kill)()
	defer context.AfterFunc(j.ended, func() { _ = listener.Close() })()
	if j.probe, err = listener.Accept(); err == nil {
		context.AfterFunc(j.ended, func() { _ = j.probe.Close() })
		if binary.Read(j.probe, binary.BigEndian, &j.fence) == nil {
			return j, nil
		}
	}
	<-j.ended.Done()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("the command neither ran its job nor exited: %w", ctx.Err())
	}
	return nil, j.failure()
}

// start starts the command in a new session, which is killed when the command exits.
func (c *Command) start(j *job, name, addr string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	j.cmd = exec.Command("sh", "-c", strings.TrimSpace(c.Line)+` "$@"`, "sh", program, probeArgument, addr)
	j.cmd.Env = append(append(os.Environ(), c.Env...),
		"REDLOCK_NAME="+name, "REDLOCK_TTL="+j.ttl.String(), "REDLOCK_TTL_MS="+strconv.FormatInt(j.ttl.Milliseconds(), 10))
	j.cmd.Stderr = &j.stderr
	// A job that outlives its wrapper keeps stderr open. Keep observing the job for up to two TTLs.
	j.cmd.WaitDelay = 2 * j.ttl

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	if j.session, err = startInSession(j.cmd); err != nil {
		return err
	}
	ended, end := context.WithCancel(context.Background())
	c.current, j.ended = j.session, ended
	c.running.Go(func() {
		defer end()
		j.err = j.cmd.Wait()
		j.session.end()
		_, _ = c.stderr.Write([]byte(j.stderr.String()))
	})
	return nil
}

// signal sends a signal to the current attempt, and reports whether there is one.
func (c *Command) signal(s syscall.Signal) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current != nil && c.current.signal(s)
}

// Close kills the current attempt and waits for its processes.
func (c *Command) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.signal(syscall.SIGKILL)
	c.running.Wait()
	return nil
}

// A job is one run of a command. It is a [driver.Lock] once its probe has connected.
type job struct {
	ttl     time.Duration
	cmd     *exec.Cmd
	session *session
	probe   net.Conn
	fence   int64
	stopped bool // the job's processes have been sent SIGSTOP

	ended  context.Context // done when the processes have ended; stderr and err may then be read
	stderr output
	err    error
}

func (j *job) kill() { j.session.signal(syscall.SIGKILL) }

// stop stops the command's processes until Release.
func (j *job) stop() {
	j.stopped = true
	j.session.signal(faultSignals[plan.PauseClient])
}

// failure explains why a command that has exited did not run the probe.
func (j *job) failure() error {
	text := errorLine(j.stderr.String())
	state := fmt.Sprintf("%v: %s", j.cmd.ProcessState, text)
	switch status := j.cmd.ProcessState.ExitCode(); {
	case status == 126, status == 127: // the shell's statuses for "not executable" and "not found"
		return fmt.Errorf("%w: %s", errCannotStart, state)
	case len(text) == 0 && status == 0:
		return errors.New("the command exited with status 0 without running its arguments")
	case len(text) == 0:
		return driver.ErrHeld
	}
	return errors.New(state)
}

// Remaining returns the full TTL if the probe responds, and zero otherwise, because a wrapper does
// not report its lock's validity. It blocks while the probe is stopped.
func (j *job) Remaining() time.Duration {
	b := []byte{0}
	if _, err := j.probe.Write(b); err != nil {
		return 0
	}
	if _, err := j.probe.Read(b); err != nil {
		return 0
	}
	return j.ttl
}

// Fence returns the value of REDLOCK_FENCE in the probe's environment.
func (j *job) Fence() int64 { return j.fence }

// Release ends the probe and waits for the command, which it kills if ctx ends first.
func (j *job) Release(ctx context.Context) error {
	_ = j.probe.Close()
	if j.stopped {
		j.session.signal(sigContinue) // the job exits as soon as it continues
	}
	defer context.AfterFunc(ctx, j.kill)()
	<-j.ended.Done()
	return j.err
}
