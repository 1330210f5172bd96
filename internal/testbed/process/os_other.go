//go:build !linux

package process

import (
	"errors"
	"os"
	"os/exec"
)

// supported is false, so starting a process fails. These stubs only let the package compile.
const supported = false

var (
	signalStop     = os.Kill
	signalContinue = os.Kill
)

func dieWithParent(*exec.Cmd) {}

func state(int) (byte, error) { return 0, errors.ErrUnsupported }
