//go:build !unix

package workload

import (
	"errors"
	"os/exec"
	"syscall"
)

const sigContinue syscall.Signal = 0

var faultSignals map[string]syscall.Signal

type group struct{}

func startInGroup(*exec.Cmd) (*group, error) { return nil, errors.New("commands need a Unix system") }
func (*group) signal(syscall.Signal) bool    { return false }
func (*group) end()                          {}
