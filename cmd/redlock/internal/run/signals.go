//go:build unix

package run

import (
	"errors"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/job"
)

// signals passes on to the job what this process is sent. Before the job runs, a signal that
// asks for the end ends the wait for the lock.
type signals struct {
	cancel   func()
	terminal *os.File // ours, whose signals and input the job shares; nil: we have none
	group    int      // our process group, if we have a terminal: then the job is in it; else 0

	// interrupts holds the first termination signal. Reading it does not race with the
	// goroutine that forwards signals, as reading got would.
	interrupts chan os.Signal

	mu    sync.Mutex
	guard *job.Guard // nil: the job does not run
	got   []syscall.Signal
}

var (
	ending = []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP}
	others = []syscall.Signal{syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH}

	// byTerminal are those that a terminal sends to all processes of its foreground group.
	byTerminal = []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT, syscall.SIGWINCH}
)

// listen starts to handle signals. cancel ends the wait for the lock.
func listen(cancel func()) *signals {
	s := &signals{cancel: cancel, interrupts: make(chan os.Signal, 1)}
	if terminal, err := os.OpenFile("/dev/tty", os.O_RDWR|syscall.O_NOCTTY, 0); err == nil {
		s.terminal, s.group = terminal, syscall.Getpgrp()
	}
	all := make(chan os.Signal, 16)
	for _, sig := range slices.Concat(ending, others) {
		if !signal.Ignored(sig) { // as nohup has it: the job inherits that
			signal.Notify(all, sig)
			if slices.Contains(ending, sig) {
				signal.Notify(s.interrupts, sig)
			}
		}
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // who reads our log may be gone
	go func() {
		for sig := range all {
			s.pass(sig.(syscall.Signal))
		}
	}()
	return s
}

// isShared reports whether the job has got the signal as well, from the terminal: only what is in
// the foreground does. Where nobody can tell who has sent it, a second Ctrl-C would be the worse
// mistake.
func (s *signals) isShared(sig syscall.Signal) bool {
	if s.terminal == nil || !slices.Contains(byTerminal, sig) {
		return false
	}
	foreground := int32(0)
	_, _, _ = syscall.Syscall(syscall.SYS_IOCTL, s.terminal.Fd(), syscall.TIOCGPGRP, uintptr(unsafe.Pointer(&foreground)))
	return int(foreground) == s.group
}

func (s *signals) pass(sig syscall.Signal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isEnding := slices.Contains(ending, sig)
	if isEnding {
		s.got = append(s.got, sig)
	}
	switch {
	case s.guard == nil && isEnding:
		s.cancel()
	case s.guard == nil || s.isShared(sig):
	default:
		s.guard.Signal(sig)
	}
}

// start starts the job, unless a signal has come before.
func (s *signals) start(g *job.Guard, c job.Command) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.got) > 0 {
		return signalled(s.got[0])
	}
	c.Group = s.group
	_, err := g.Start(c)
	s.guard = g
	return err
}

// interruption returns the first termination signal, or 0. It is called once, after
// the job has exited. A signal sent to a whole process group can end the job before this
// process handles it; Stop waits for such a signal to be delivered.
func (s *signals) interruption() syscall.Signal {
	signal.Stop(s.interrupts)
	select {
	case sig := <-s.interrupts:
		return sig.(syscall.Signal)
	default:
		return 0
	}
}

// last returns the latest signal that asked for the end, or 0.
func (s *signals) last() syscall.Signal {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.got) == 0 {
		return 0
	}
	return s.got[len(s.got)-1]
}

// reraise ends this process by a signal, if err says that the job has died of it or was not
// started, and it was sent here as well: so a shell's loop stops at Ctrl-C, and systemd sees a
// service that it has stopped. To others the exit status is the same.
func (s *signals) reraise(err error) {
	var by *signalError
	if !errors.As(err, &by) || os.Getpid() == 1 { // which the kernel sends none
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.got, by.signal) {
		signal.Reset(by.signal)
		_ = syscall.Kill(os.Getpid(), by.signal)
		time.Sleep(time.Second) // it ends the process meanwhile
	}
}

// A signalError is the error of a job that a signal has ended. The exit status tells it.
type signalError struct{ signal syscall.Signal }

func (*signalError) Error() string { return "" }

// signalled returns the error with the exit status that a shell would have.
func signalled(s syscall.Signal) error {
	return &exit.Error{Code: exit.Code(128 + s), Err: &signalError{s}}
}
