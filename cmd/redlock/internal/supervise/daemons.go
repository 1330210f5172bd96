//go:build unix

package supervise

import (
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// A daemonFilter separates a command's daemons from its work. A daemon has another session than the guard,
// but so do the background jobs that the shell of "su -c" leaves behind.
type daemonFilter struct {
	// shellSessions lists the sessions in which such a job has been seen. They stay listed after the job
	// has exited, because its children may still be cleaning up.
	shellSessions []int
}

// remove returns the processes among all that are not daemons.
func (f *daemonFilter) remove(all []Process) []Process {
	for _, p := range all {
		if !slices.Contains(f.shellSessions, p.session) && isAbandonedJob(p, all) {
			f.shellSessions = append(f.shellSessions, p.session)
		}
	}

	own := sessionOf(os.Getpid())
	isDaemon := func(p Process) bool {
		return p.session != 0 && p.session != own && !slices.Contains(f.shellSessions, p.session)
	}
	return slices.DeleteFunc(slices.Clone(all), isDaemon)
}

// isAbandonedJob reports whether p is a shell's background job that has outlived its parent and its
// session's leader. A daemon that forks twice has also outlived both, but does not ignore backgroundSignal.
// Its workers may ignore that signal, but they have a parent. A job that has installed its own handler
// cannot be told from such a daemon.
func isAbandonedJob(p Process, all []Process) bool {
	isOrphan := p.parent == os.Getpid()
	if !isOrphan || !p.ignores(backgroundSignal()) {
		return false
	}

	hasLeader := slices.ContainsFunc(all, func(other Process) bool { return other.Pid == p.session })
	return !hasLeader
}

// backgroundSignal returns a signal that a process probably ignores only if it was started with &. POSIX
// makes such a process ignore SIGINT and SIGQUIT. SIGQUIT says less, because bash always ignores it.
func backgroundSignal() syscall.Signal {
	if signal.Ignored(syscall.SIGINT) { // every process of the command has inherited that
		return syscall.SIGQUIT
	}
	return syscall.SIGINT
}

// sessionOf returns the session ID of a process.
func sessionOf(pid int) int {
	id, _, _ := syscall.RawSyscall(syscall.SYS_GETSID, uintptr(pid), 0, 0)
	return int(id)
}

func (p Process) ignores(s syscall.Signal) bool { return p.ignored&(1<<(s-1)) != 0 }
