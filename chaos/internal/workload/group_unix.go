//go:build unix

package workload

import (
	"io"
	"os/exec"
	"sync"
	"syscall"

	"github.com/quorumlock/redlock/chaos/plan"
)

const sigContinue = syscall.SIGCONT

var faultSignals = map[string]syscall.Signal{
	plan.CrashClient: syscall.SIGKILL,
	plan.CloseClient: syscall.SIGTERM,
	plan.PauseClient: syscall.SIGSTOP,
}

// A group is the process group of a command. Its leader is a shell that kills the group when its
// standard input closes, so no command survives the harness, however the harness ends.
type group struct {
	leader *exec.Cmd
	stdin  io.Closer

	mu    sync.Mutex
	ended bool // the group's ID may be reused; guarded by mu
}

func startInGroup(cmd *exec.Cmd) (_ *group, err error) {
	g := &group{leader: exec.Command("sh", "-c", `trap "" HUP TERM; read -r _; kill -s KILL 0`)}
	g.leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if g.stdin, err = g.leader.StdinPipe(); err != nil {
		return nil, err
	}
	if err := g.leader.Start(); err != nil {
		return nil, err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.leader.Process.Pid}
	if err := cmd.Start(); err != nil {
		g.end()
		return nil, err
	}
	return g, nil
}

// signal sends a signal to the group, and reports whether the group still existed.
func (g *group) signal(s syscall.Signal) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.ended && syscall.Kill(-g.leader.Process.Pid, s) == nil
}

// end kills the processes that are left in the group.
func (g *group) end() {
	g.signal(syscall.SIGKILL)
	g.mu.Lock()
	g.ended = true
	g.mu.Unlock()
	_ = g.leader.Wait() // it was killed
}
