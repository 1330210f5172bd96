//go:build unix

package job

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// guardName is what a guard's process is called. The program's name is not in it, so that
// pkill with that name leaves somebody to end the command.
const guardName = "job-guard"

const (
	// pollInterval bounds how late the guard is after a suspend, during which timers stand still.
	pollInterval = 50 * time.Millisecond

	// killInterval is the pause between two looks for processes that were started while the
	// others were killed.
	killInterval = 5 * time.Millisecond

	// killTimeout is for how long processes are killed that do not end: another user's, or those
	// that are stuck in the kernel.
	killTimeout = 10 * time.Second
)

// Main makes this process a guard, and does not return, if NewGuard has started it. A program
// that uses the package calls it before all else.
func Main() {
	if len(os.Args) != 2 || os.Args[0] != guardName {
		return
	}
	fd, err := strconv.Atoi(os.Args[1])
	if err != nil {
		os.Exit(2)
	}
	// The kernel kills the command when the thread that has started it ends: this one lasts
	// for as long as the process.
	runtime.LockOSThread()
	catchSignals()
	syscall.CloseOnExec(fd)
	setProcessName(guardName)
	adoptOrphans()
	watch(os.NewFile(uintptr(fd), "program"))
	os.Exit(0)
}

// catchSignals makes the guard survive signals that are sent to everything at once, as systemd
// does. They are caught, not ignored: the command would inherit that. It does inherit what the
// caller has ignored.
func catchSignals() {
	caught := make(chan os.Signal, 1) // nobody reads it
	for _, s := range []os.Signal{
		syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGPIPE,
		syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGTSTP,
	} {
		if !signal.Ignored(s) {
			signal.Notify(caught, s)
		}
	}
}

// watch waits for a command and runs it until it is over.
func watch(program *os.File) {
	orders, reports := make(chan order), gob.NewEncoder(program)
	go receive(program, orders)
	first, ok := <-orders
	if !ok || first.Start == nil {
		return // there is nothing to do after all
	}
	r := &run{Command: *first.Start}
	if err := r.start(); err != nil {
		late := errors.Is(err, ErrLate)
		errno, _ := err.(syscall.Errno) //nolint:errorlint // package syscall wraps nothing
		_ = reports.Encode(report{Errno: errno, Late: late})
		return
	}
	_ = reports.Encode(report{Pid: r.pid})
	r.watch(orders)
	_ = reports.Encode(report{Result: r.result})
	if r.result.Stopped == Orphaned {
		fmt.Fprintf(os.Stderr, "%s: stopped %q, because redlock died\n", guardName, r.Path)
	}
}

// A run is a command under the eyes of its guard.
type run struct {
	Command
	pid         int
	ended       bool          // the command's own process has
	terminating bool          // to end, by a signal that was passed on
	killAt      time.Duration // 0: it is not being ended
	result      Result
}

func (r *run) start() (err error) {
	if Now() >= r.Until-r.Grace {
		return ErrLate
	}
	r.pid, err = syscall.ForkExec(r.Path, r.Args, &syscall.ProcAttr{
		Env:   r.Env,
		Files: []uintptr{0, 1, 2},
		Sys:   attributes(r.Group),
	})
	// Not before, since the command would inherit it: a word to the terminal must not stop
	// the guard.
	signal.Ignore(syscall.SIGTTOU)
	raisePriority() // nor is the command to have this
	return err
}

// watch returns when the command is over.
func (r *run) watch(orders <-chan order) {
	ended, noChildren := make(chan syscall.WaitStatus, 1), make(chan struct{})
	go func() {
		defer close(noChildren) // is left
		reap(func(pid int, s syscall.WaitStatus) {
			if pid == r.pid {
				ended <- s
			}
		})
	}()
	for !r.step() {
		select {
		case o, ok := <-orders:
			if !ok {
				orders = nil
				r.stop(Orphaned)
			}
			r.apply(o)
		case s := <-ended:
			r.ended, r.result.Status = true, s
		case <-noChildren:
			if !r.ended {
				r.result.Status = <-ended
			}
			r.checkDeadline()
			return
		case <-time.After(r.nextPoll()):
		}
	}
	r.result.Left = r.processes()
}

func (r *run) apply(o order) {
	if o.Until > 0 {
		r.Until = o.Until
	}
	if o.Stop {
		r.stop(Requested)
	}
	if o.Signal != 0 {
		r.forward(o.Signal)
	}
}

func (r *run) forward(s syscall.Signal) {
	switch s {
	case syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGHUP:
		r.terminating = true
		signalAll(r.members(), s, r.Group)
	default:
		if !r.ended {
			_ = syscall.Kill(r.pid, s)
		}
	}
}

// stop asks all processes to end, and sets the time at which they are killed.
func (r *run) stop(why Reason) {
	if r.killAt > 0 {
		return
	}
	r.result.Stopped = why
	r.killAt = min(Now()+r.Grace, r.Until)
	all := r.processes()
	signalAll(all, syscall.SIGTERM, r.Group)
	signalAll(all, syscall.SIGCONT, r.Group) // a stopped process gets the other only then
}

// checkDeadline ends the command if its time is up.
func (r *run) checkDeadline() (now time.Duration) {
	if now = Now(); now >= r.Until-r.Grace {
		r.stop(Overdue)
	}
	return now
}

// step does what is due, and reports whether the guard's work is done although some
// processes may be left.
func (r *run) step() bool {
	switch now := r.checkDeadline(); {
	case r.killAt > 0 && now >= r.killAt:
		signalAll(r.processes(), syscall.SIGKILL, r.Group)
		return now >= r.killAt+killTimeout
	case r.killAt > 0 || !r.ended || r.Leftovers == Await:
		return false
	case r.Leftovers == Kill:
		r.stop(ByItself)
		return false
	default:
		return !r.terminating || len(r.members()) == 0
	}
}

// nextPoll returns how long the guard may wait until it looks again.
func (r *run) nextPoll() time.Duration {
	now := Now()
	switch {
	case r.killAt == 0:
		return min(pollInterval, r.Until-r.Grace-now)
	case now < r.killAt:
		return min(pollInterval, r.killAt-now)
	default:
		return killInterval
	}
}

// processes returns all that come from the command.
func (r *run) processes() []Process {
	all := descendants(r.pid, nil)
	if len(all) == 0 && !r.ended { // the system does not say
		return []Process{{Pid: r.pid, Command: r.Path, group: cmp.Or(r.Group, r.pid)}}
	}
	return all
}

// members returns the processes that are in the group of the command.
func (r *run) members() []Process {
	group := cmp.Or(r.Group, r.pid)
	return slices.DeleteFunc(r.processes(), func(p Process) bool { return p.group != group })
}
