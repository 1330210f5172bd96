package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// A Child is a process of any program, which can be stopped, continued and
// killed as servers can be, and which the kernel kills when this program ends, with
// the Pdeathsig of the command's SysProcAttr if that is set.
// Its methods are safe for concurrent use, but Pause and Resume for one caller
// at a time.
//
// The methods of a nil Child, which never started, do as those of an ended one,
// except for Ended and Status.
type Child struct {
	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process is gone
	status error         // how it ended; read after ended is closed
}

// StartChild starts cmd, whose Wait the Child calls: a pipe for its output has to
// be the caller's own (os.Pipe), since that of StdoutPipe is closed when the
// process ends, with what was not read yet.
//
// The kernel kills it with SIGKILL when its parent is gone, and takes for its
// parent the thread that forked, not the whole program. Go ends threads when it
// likes, so the process is started from one that is kept for it: the goroutine
// is locked to its thread and waits there for the process to end.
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

// Ended is closed when the process is gone.
func (c *Child) Ended() <-chan struct{} { return c.ended }

// Status returns how the process ended, nil for exit status 0. Only after Ended
// was closed does it mean anything.
func (c *Child) Status() error { return c.status }

// Kill ends the process with SIGKILL, also a paused one, and returns when it is
// gone. One that has ended already is no error.
func (c *Child) Kill() error { return c.end(os.Kill, killTimeout) }

// End sends the process a signal that asks it to end, and kills it if it is still there
// after a time. It returns when the process is gone; one that has ended already is no
// error.
func (c *Child) End(signal os.Signal, timeout time.Duration) error {
	_ = c.signal(signalContinue) // a stopped process takes no SIGTERM
	if err := c.end(signal, timeout); err != nil {
		return c.Kill()
	}
	return nil
}

// Pause stops the process with SIGSTOP and returns when the kernel says that it
// is stopped.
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

// Resume continues it with SIGCONT.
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

// end sends a signal and waits until the process is gone. One that is gone
// already is no error.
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
