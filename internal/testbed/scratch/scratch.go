// Package scratch creates temporary folders that do not accumulate. If a process is killed, the
// next process that creates a folder removes the leftovers.
package scratch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// prefix starts the name of every scratch folder.
const prefix = "redlock-scratch-"

// A Folder is a temporary folder that belongs to the process that created it.
type Folder struct {
	path string
	lock *os.File // holds a flock, which the kernel releases when the process exits
}

// sweepOnce removes abandoned folders, once per process.
var sweepOnce = sync.OnceFunc(sweep)

// New makes a folder. The caller must call Remove.
func New() (*Folder, error) {
	sweepOnce()
	for {
		path, err := os.MkdirTemp("", prefix)
		if err != nil {
			return nil, fmt.Errorf("scratch: %w", err)
		}
		lock, err := hold(path)
		if errors.Is(err, errGone) { // another process swept the folder before it was locked
			continue
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("scratch: %w", err), os.Remove(path))
		}
		return &Folder{path, lock}, nil
	}
}

// errGone means that a folder was removed before it could be locked.
var errGone = errors.New("the folder is gone")

// Path returns the folder's path.
func (f *Folder) Path() string { return f.path }

// Remove removes the folder with all that is in it. Calling it again does nothing.
func (f *Folder) Remove() error {
	err := os.RemoveAll(f.path)
	_ = f.lock.Close() // if RemoveAll failed, unlocking lets a later sweep retry
	if err != nil {
		return fmt.Errorf("scratch: %w", err)
	}
	return nil
}

// sweep removes the folders of processes that have exited. It ignores errors.
func sweep() {
	paths, _ := filepath.Glob(filepath.Join(os.TempDir(), prefix+"*")) // the pattern is valid
	for _, path := range paths {
		if lock, ok := abandoned(path); ok {
			_ = os.RemoveAll(path)
			_ = lock.Close()
		}
	}
}
