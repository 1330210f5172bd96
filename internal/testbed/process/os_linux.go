package process

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

const supported = true

const (
	signalStop     = syscall.SIGSTOP
	signalContinue = syscall.SIGCONT
)

// dieWithParent makes the kernel kill the child when the thread that started it exits, which
// includes a panic, SIGKILL or os.Exit of this process. It keeps a Pdeathsig that is already set.
func dieWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	if cmd.SysProcAttr.Pdeathsig == 0 {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
}

// state returns the state letter of a process as ps shows it: 'T' is stopped, 'Z' is a zombie.
func state(pid int) (byte, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// The format is "PID (NAME) STATE ...", where NAME may contain spaces and parentheses.
	end := bytes.LastIndexByte(stat, ')')
	if end < 0 || len(stat) < end+3 {
		return 0, fmt.Errorf("process: cannot read %q", stat)
	}
	return stat[end+2], nil
}
