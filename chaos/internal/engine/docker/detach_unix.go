//go:build unix

package docker

import (
	"os/exec"
	"syscall"
)

// detach runs cmd in its own session, so that terminal signals such as Ctrl-C do not reach it.
func detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }
