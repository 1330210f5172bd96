//go:build unix

package job

import (
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// A Guard is a process that runs one command. Make it with NewGuard.
type Guard struct {
	pid         int
	socket      int
	conn        *os.File // wraps socket
	exited      chan struct{}
	reports     chan report // closed when the guard is gone
	oldChildren []int       // children that this process had already

	mu     sync.Mutex
	orders *gob.Encoder
	until  time.Duration // the deadline
}

// An order is what a program tells its guard.
type order struct {
	Start  *Command
	Until  time.Duration // the new deadline
	Signal syscall.Signal
	Stop   bool
}

// A report is what a guard tells its program: first about the start, then about the end.
type report struct {
	Pid    int
	Errno  syscall.Errno
	Late   bool
	Result Result
}

// NewGuard starts the guard, which waits for a command: so the time that it takes can be
// spent on something else. A program has one guard, starts no other processes, and calls
// [Main] before all else. The caller must call Close.
func NewGuard() (*Guard, error) {
	if os.Args[0] == guardName { // else it would start guards without end
		return nil, errors.New("this program does not call job.Main")
	}
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	ends, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		return nil, os.NewSyscallError("socketpair", err)
	}
	syscall.CloseOnExec(ends[0])
	adoptOrphans()
	conn := os.NewFile(uintptr(ends[0]), "guard")
	g := &Guard{socket: ends[0], conn: conn, exited: make(chan struct{}), reports: make(chan report), oldChildren: children(os.Getpid()), orders: gob.NewEncoder(conn)}
	// Its end keeps the number that it has: files of the caller's, which are for the command,
	// may have the next ones.
	g.pid, err = syscall.ForkExec(program, []string{guardName, strconv.Itoa(ends[1])}, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setpgid: true}, // what stops our group does not stop the guard
	})
	_ = syscall.Close(ends[1])
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("guard: %w", err)
	}
	raisePriority()                                     // not before: the command would inherit it
	exited := sync.OnceFunc(func() { close(g.exited) }) // process IDs are reused
	go reap(func(pid int, _ syscall.WaitStatus) {
		if pid == g.pid {
			exited()
		}
	})
	go receive(conn, g.reports)
	return g, nil
}

// Start runs the command and returns the id of its process. The error is a *[StartError],
// [ErrLate] or [ErrNoGuard].
func (g *Guard) Start(c Command) (pid int, err error) {
	g.send(order{Start: &c, Until: c.Until})
	r, ok := <-g.reports
	switch {
	case !ok:
		g.killAll()
		return 0, ErrNoGuard
	case r.Late:
		return 0, ErrLate
	case r.Errno != 0:
		return 0, &StartError{c.Path, r.Errno}
	}
	return r.Pid, nil
}

// Extend moves the deadline of the command.
func (g *Guard) Extend(until time.Duration) { g.send(order{Until: until}) }

// Signal sends the command a signal. One that asks it to end is for all processes of its
// group, and the command is over when these are: a shell that dies of SIGTERM leaves what it
// has started to itself.
func (g *Guard) Signal(s syscall.Signal) { g.send(order{Signal: s}) }

// Stop ends the command: with its grace, if the deadline leaves as much.
func (g *Guard) Stop() {
	left := g.send(order{Stop: true}) - Now()
	// Somebody may have stopped the guard. Without it the rest is for Wait to do.
	time.AfterFunc(left+pollInterval, func() { _ = syscall.Kill(g.pid, syscall.SIGKILL) })
}

// Wait returns when the command is over. With [ErrNoGuard] the result has only what is left.
func (g *Guard) Wait() (Result, error) {
	r, ok := <-g.reports
	if !ok {
		return Result{Left: g.killAll()}, ErrNoGuard
	}
	return r.Result, nil
}

// Close tells the guard to stop a command that still runs, and to exit. It waits up to a second
// for that, because an enclosing guard would report this one as a leftover process.
func (g *Guard) Close() {
	_ = syscall.Shutdown(g.socket, syscall.SHUT_RDWR) // conn.Close does not interrupt a blocking read
	_ = g.conn.Close()
	select {
	case <-g.exited:
	case <-time.After(time.Second):
	}
}

// send gives the guard an order, and returns the deadline.
func (g *Guard) send(o order) (until time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if o.Until > 0 {
		g.until = o.Until
	}
	_ = g.orders.Encode(o) // if the guard is gone, Wait tells
	return g.until
}

// killAll kills what the guard has left behind, which this process has inherited, and returns
// what cannot be killed.
func (g *Guard) killAll() (left []Process) {
	for end := Now() + killTimeout; Now() < end; time.Sleep(killInterval) {
		if left = descendants(0, g.oldChildren); len(left) == 0 {
			break
		}
		signalAll(left, syscall.SIGKILL, syscall.Getpgrp())
	}
	return left
}

// receive sends what comes from the other end, and closes the channel when that is gone.
func receive[T any](from *os.File, to chan<- T) {
	defer close(to)
	for d := gob.NewDecoder(from); ; {
		var message T
		if d.Decode(&message) != nil {
			return
		}
		to <- message
	}
}

// signalAll sends processes a signal: those of a group all at once, so that none of them can
// start another one meanwhile. Of the shared group, in which others are too, it signals only
// the processes given.
func signalAll(all []Process, s syscall.Signal, shared int) {
	done := map[int]bool{}
	for _, p := range all {
		switch {
		case p.group == shared:
			_ = syscall.Kill(p.Pid, s)
		case !done[p.group]:
			done[p.group] = true
			_ = syscall.Kill(-p.group, s)
		}
	}
}

// reap collects all children that end, until there are none.
func reap(ended func(pid int, s syscall.WaitStatus)) {
	for {
		var s syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &s, 0, nil)
		switch err {
		case nil:
			ended(pid, s)
		case syscall.EINTR:
		default:
			return
		}
	}
}
