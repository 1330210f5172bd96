package daemon

import "syscall"

// attributes makes a child run as the given user and receive the given signal when its parent
// exits.
func attributes(as *account, end syscall.Signal) *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{Pdeathsig: end}
	if as != nil {
		a.Credential = &syscall.Credential{Uid: as.uid, Gid: as.gid}
	}
	return a
}
