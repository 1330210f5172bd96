//go:build !unix

package docker

import "os/exec"

// detach does nothing on systems without Unix sessions.
func detach(*exec.Cmd) {}
