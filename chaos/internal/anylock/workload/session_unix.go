//go:build unix

package workload

import (
	"errors"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorumlock/redlock/chaos/internal/engine/plan"
)

const sigContinue = syscall.SIGCONT

var faultSignals = map[string]syscall.Signal{
	plan.CrashClient: syscall.SIGKILL,
	plan.CloseClient: syscall.SIGTERM,
	plan.PauseClient: syscall.SIGSTOP,
}

// watchdogScript kills a session when its standard input closes, so that no command survives the
// harness, however the harness ends.
const watchdogScript = `read -r id || exit; read -r _; kill -s KILL -- "-$id"; pkill -KILL -s "$id"`

// A session is the Unix session that contains the processes of one run of a command. A process
// group is not enough, because wrappers such as timeout create their own groups.
type session struct {
	watchdog *exec.Cmd
	stdin    *os.File // the write end of the watchdog's standard input

	mu sync.Mutex
	id int // 0 when the session has ended; guarded by mu
}

// startInSession starts a command that runs "sh -c SCRIPT".
func startInSession(cmd *exec.Cmd) (*session, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	s := &session{watchdog: exec.Command("sh", "-c", watchdogScript), stdin: w}
	s.watchdog.Stdin, s.watchdog.SysProcAttr = r, &syscall.SysProcAttr{Setsid: true}
	if err := s.watchdog.Start(); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	// The shell sends its own process ID to the watchdog, because the harness could die before
	// sending the ID.
	cmd.Args[2] = "echo $$ >&3; exec 3>&-; " + cmd.Args[2]
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{w}, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		s.end()
		return nil, err
	}
	s.id = cmd.Process.Pid
	return s, nil
}

// signal sends a signal to the session's process groups, and reports whether it has any. Without
// /proc, it finds only the first group.
func (s *session) signal(sig syscall.Signal) (sent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.id == 0 {
		return false
	}
	groups := map[int]bool{s.id: true}
	processes, _ := os.ReadDir("/proc")
	for _, p := range processes {
		pid, _ := strconv.Atoi(p.Name())
		if id, _ := unix.Getsid(pid); pid != 0 && id == s.id {
			if group, err := unix.Getpgid(pid); err == nil {
				groups[group] = true
			}
		}
	}
	for group := range groups {
		sent = unix.Kill(-group, sig) == nil || sent
	}
	return sent
}

// end kills the processes that are left, and the watchdog.
func (s *session) end() {
	s.signal(syscall.SIGKILL)
	s.mu.Lock()
	s.id = 0
	s.mu.Unlock()
	_ = s.watchdog.Process.Kill()
	_ = s.watchdog.Wait()
	_ = s.stdin.Close()
}
