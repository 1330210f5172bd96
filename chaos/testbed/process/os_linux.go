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

// dieWithParent makes the kernel kill the process when the thread that starts
// it ends, be it by a panic, by SIGKILL or by os.Exit of its process. A signal that cmd
// asks for already is kept.
func dieWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	if cmd.SysProcAttr.Pdeathsig == 0 {
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	}
}

// state returns the state of a process as ps shows it: 'T' is stopped, 'Z' has
// ended.
func state(pid int) (byte, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	// "PID (NAME) STATE ...", where NAME may have blanks and brackets.
	end := bytes.LastIndexByte(stat, ')')
	if end < 0 || len(stat) < end+3 {
		return 0, fmt.Errorf("process: cannot read %q", stat)
	}
	return stat[end+2], nil
}
