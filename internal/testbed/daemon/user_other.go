//go:build !linux

package daemon

import "syscall"

// attributes is never called, because Find fails on systems other than Linux.
func attributes(*account, syscall.Signal) *syscall.SysProcAttr { return nil }
