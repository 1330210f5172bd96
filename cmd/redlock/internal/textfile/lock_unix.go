//go:build unix

package textfile

import (
	"os"
	"syscall"
)

// lock waits for an exclusive lock on the folder. Closing the folder releases the lock.
func lock(folder *os.File) error { return syscall.Flock(int(folder.Fd()), syscall.LOCK_EX) }
