// Package daemon runs a server, such as a database, in a temporary folder. If this process is root,
// the server runs as an unprivileged user, because some servers refuse to run as root. The server
// ends with this process, even after a crash.
package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/scratch"
)

// These timeouts only guard against hangs. A slow machine must not reach them.
const (
	startTimeout  = 3 * time.Minute // initdb needs seconds of CPU time
	endTimeout    = time.Minute
	outputTimeout = endTimeout / 2 // in case a child process keeps the output pipe open
)

const pollEvery = 5 * time.Millisecond

// Find looks for a program in PATH and then in the folders, which may be glob patterns. If a
// pattern matches several programs, Find returns the last in lexical order.
func Find(program string, folders ...string) (string, error) {
	if runtime.GOOS != "linux" {
		return "", fmt.Errorf("daemon: %s runs on Linux only", program)
	}
	path, err := exec.LookPath(program)
	if err == nil {
		return path, nil
	}
	for _, folder := range folders {
		found, _ := filepath.Glob(filepath.Join(folder, program)) // fails only for a bad pattern
		if len(found) > 0 {
			return found[len(found)-1], nil
		}
	}
	return "", fmt.Errorf("daemon: %w, nor is it in %q", err, folders)
}

// A Daemon is a folder and the programs that run in it, one at a time.
type Daemon struct {
	folder *scratch.Folder
	user   *account // nil to run as the current user
	end    syscall.Signal
	log    process.Tail
	child  *process.Child // the most recently started program
}

// An account is a user of this machine.
type account struct{ uid, gid uint32 }

// New creates the folder. end is the signal that stops the server immediately. The kernel also
// sends that signal when this process exits. The caller must call Stop.
func New(end syscall.Signal) (*Daemon, error) {
	folder, err := scratch.New()
	if err != nil {
		return nil, err
	}
	d := &Daemon{folder: folder, end: end}
	if err := d.prepare(); err != nil {
		return nil, errors.Join(fmt.Errorf("daemon: %w", err), folder.Remove())
	}
	return d, nil
}

// prepare creates the server's data folder inside the scratch folder. If this process is root, it
// makes the unprivileged user the owner of the data folder.
func (d *Daemon) prepare() error {
	if err := os.Mkdir(d.Dir(), 0o700); err != nil || os.Geteuid() != 0 {
		return err
	}
	var err error
	if d.user, err = unprivileged(); err != nil {
		return err
	}
	if err := os.Chmod(d.folder.Path(), 0o711); err != nil {
		return err
	}
	return os.Chown(d.Dir(), int(d.user.uid), int(d.user.gid))
}

func unprivileged() (*account, error) {
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, err := strconv.ParseUint(nobody.Uid, 10, 32)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.ParseUint(nobody.Gid, 10, 32)
	return &account{uint32(uid), uint32(gid)}, err
}

// Dir returns the server's folder, which only the server's user and root can enter.
func (d *Daemon) Dir() string { return filepath.Join(d.folder.Path(), "data") }

// Run runs a program and waits for it to exit. It kills the program if ctx ends first.
func (d *Daemon) Run(ctx context.Context, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := d.spawn(command)
	if err != nil {
		return err
	}
	select {
	case <-d.child.Ended():
		err = d.child.Status()
	case <-ctx.Done():
		err = errors.Join(ctx.Err(), d.child.Kill())
	}
	return d.explain(command, err)
}

// Start starts the server and returns once it is ready; ctx bounds that wait.
func (d *Daemon) Start(ctx context.Context, ready func() bool, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := d.spawn(command); err != nil {
		return err
	}
	for !ready() {
		select {
		case <-d.child.Ended():
			return d.explain(command, process.ErrNotRunning)
		case <-ctx.Done():
			return d.explain(command, ctx.Err())
		case <-time.After(pollEvery):
		}
	}
	return nil
}

func (d *Daemon) spawn(command []string) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = d.Dir()
	cmd.Stdout, cmd.Stderr = &d.log, &d.log
	cmd.WaitDelay = outputTimeout
	cmd.SysProcAttr = attributes(d.user, d.end)
	var err error
	d.child, err = process.StartChild(cmd)
	return err
}

// explain adds the program's output to a non-nil error.
func (d *Daemon) explain(command []string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("daemon: %s: %w\n%s", command[0], err, d.log.String())
}

// Stop ends the server and removes the folder. Calling it again does nothing.
func (d *Daemon) Stop() error {
	var err error
	if d.child != nil {
		err = d.child.End(d.end, endTimeout)
	}
	return errors.Join(err, d.folder.Remove())
}
