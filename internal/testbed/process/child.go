package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// A Child is a child process that can be paused, resumed and killed. When this program exits, the
// kernel sends the child SIGKILL, or the Pdeathsig of the command's SysProcAttr if that is set. The
// methods are safe for concurrent use, except that calls to Pause and Resume must not overlap.
//
// A nil Child behaves like a process that has exited, but Ended and Status must not be called on
// it.
type Child struct {
	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process is gone
	status error         // result of cmd.Wait; valid after ended is closed
}

// StartChild starts cmd and calls cmd.Wait in the background. To read the output, use os.Pipe
// instead of cmd.StdoutPipe, because Wait closes the latter and discards unread data.
//
// Linux sends the parent-death signal when the forking thread exits, not the whole program, and Go
// may end a thread at any time. So StartChild forks from a goroutine that stays locked to its
// thread until the child exits.
func StartChild(cmd *exec.Cmd) (*Child, error) {
	if !supported {
		return nil, fmt.Errorf("process: %s: processes are stopped and killed on Linux only", cmd.Path)
	}
	c := &Child{cmd: cmd, ended: make(chan struct{})}
	dieWithParent(c.cmd)

	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		err := c.cmd.Start()
		started <- err
		if err == nil {
			c.status = c.cmd.Wait()
			close(c.ended)
		}
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("process: %w", err)
	}
	return c, nil
}

// Pid returns the process id.
func (c *Child) Pid() int {
	if c == nil {
		return 0
	}
	return c.cmd.Process.Pid
}

// Ended returns a channel that is closed when the process has exited.
func (c *Child) Ended() <-chan struct{} { return c.ended }

// Status returns the result of cmd.Wait, which is nil for exit status 0. It is valid only after the
// channel from Ended is closed.
func (c *Child) Status() error { return c.status }

// Kill sends SIGKILL and waits for the process to exit, even if it is paused. It returns nil if the
// process has already exited.
func (c *Child) Kill() error { return c.end(os.Kill, killTimeout) }

// End sends the signal and waits for the process to exit. After the timeout it kills the process.
// It returns nil if the process has already exited.
func (c *Child) End(signal os.Signal, timeout time.Duration) error {
	_ = c.signal(signalContinue) // a stopped process cannot handle SIGTERM
	if err := c.end(signal, timeout); err != nil {
		return c.Kill()
	}
	return nil
}

// Pause sends SIGSTOP and waits until the kernel reports the process as stopped.
func (c *Child) Pause() error {
	if err := c.signal(signalStop); err != nil {
		return err
	}
	deadline := time.After(killTimeout)
	for {
		if s, err := state(c.Pid()); err == nil && s == 'T' {
			return nil
		}
		select {
		case <-c.ended:
			return ErrNotRunning
		case <-deadline:
			return fmt.Errorf("process: %d is not stopped %v after SIGSTOP", c.Pid(), killTimeout)
		case <-time.After(pollEvery):
		}
	}
}

// Resume continues the process with SIGCONT.
func (c *Child) Resume() error { return c.signal(signalContinue) }

func (c *Child) alive() bool {
	if c == nil {
		return false
	}
	select {
	case <-c.ended:
		return false
	default:
		return true
	}
}

func (c *Child) signal(signal os.Signal) error {
	if !c.alive() {
		return ErrNotRunning
	}
	if err := c.cmd.Process.Signal(signal); errors.Is(err, os.ErrProcessDone) {
		return ErrNotRunning
	} else if err != nil {
		return fmt.Errorf("process: %w", err)
	}
	return nil
}

// end sends a signal and waits for the process to exit. It returns nil if it has already exited.
func (c *Child) end(signal os.Signal, timeout time.Duration) error {
	if err := c.signal(signal); err != nil && !errors.Is(err, ErrNotRunning) {
		return err
	}
	if c == nil {
		return nil
	}
	select {
	case <-c.ended:
		return nil
	case <-time.After(timeout):
		return fmt.Errorf("process: %d still runs %v after signal %q", c.Pid(), timeout, signal)
	}
}
