//go:build !unix

package workload

import (
	"errors"
	"os/exec"
	"syscall"
)

const sigContinue syscall.Signal = 0

var faultSignals map[string]syscall.Signal

type session struct{}

func startInSession(*exec.Cmd) (*session, error) {
	return nil, errors.New("commands need a Unix system")
}
func (*session) signal(syscall.Signal) bool { return false }
func (*session) end()                       {}
