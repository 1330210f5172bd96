package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// reaperRole is the reexec role of the reaper process. Its argument is the engine's run ID.
const reaperRole = "docker-reaper"

func init() { reexec.Register(reaperRole, reap) }

// A reaper is a child process that removes an engine's containers and network if the parent exits
// without calling Close, for example after a panic or SIGKILL. It detects the exit as EOF on its
// standard input. It runs in its own session, so that Ctrl-C does not reach it.
type reaper struct {
	cmd   *exec.Cmd
	stdin io.WriteCloser
}

const dismissed = '.' // sent to the reaper to make it exit without cleaning up

func startReaper(run string) (*reaper, error) {
	cmd, err := reexec.Command(reaperRole, run)
	if err != nil {
		return nil, fmt.Errorf("docker: reaper: %w", err)
	}
	r := &reaper{cmd: cmd}
	r.cmd.Stderr = os.Stderr
	detach(r.cmd)
	if r.stdin, err = r.cmd.StdinPipe(); err == nil {
		err = r.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("docker: reaper: %w", err)
	}
	return r, nil
}

// dismiss makes the reaper exit without cleaning up, and waits for it.
func (r *reaper) dismiss() error {
	if r.cmd.ProcessState != nil {
		return nil
	}
	_, err := r.stdin.Write([]byte{dismissed})
	err = errors.Join(err, r.stdin.Close(), r.cmd.Wait())
	if err != nil {
		return fmt.Errorf("docker: reaper: %w", err)
	}
	return nil
}

const (
	reapFor   = time.Minute     // time limit for the whole cleanup
	reapQuiet = 3 * time.Second // cleanup ends after finding nothing for this long
	reapEvery = 100 * time.Millisecond
)

// reap waits for the parent to exit and removes the run's containers and networks. It keeps polling
// for a while, because Docker requests that were in flight may still create more.
func reap(run string) (status int) {
	input, _ := io.ReadAll(os.Stdin)
	if len(input) > 0 {
		return 0
	}
	pool, err := connect()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	ctx, cancel := context.WithTimeout(context.Background(), reapFor)
	defer cancel()
	quiet := time.Now()
	for time.Since(quiet) < reapQuiet && ctx.Err() == nil {
		found, failed := remove(ctx, pool.Client, run)
		if err = failed; found > 0 || err != nil {
			quiet = time.Now()
		}
		time.Sleep(reapEvery)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}
