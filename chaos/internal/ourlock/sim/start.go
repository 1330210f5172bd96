package sim

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// Start runs the job in a child process that re-executes this program, and calls onResult for each
// result as it arrives. If the process fails, the error is a [FailedError] with the seed.
func Start(ctx context.Context, job Job, onResult func(Result)) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	data, err := json.Marshal(job)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), reexec.Variable(workerRole, ""))
	cmd.Stdin = bytes.NewReader(data)
	cmd.WaitDelay = time.Second
	var errs process.Tail // collects stderr, and the lines of stdout that are not results
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var seed uint64
	results := 0
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var r Result
		if json.Unmarshal(lines.Bytes(), &r) != nil || lines.Bytes()[0] != '{' {
			_, _ = errs.Write(append(lines.Bytes(), '\n')) // output of package testing
			continue
		}
		if seed = r.Seed; !r.Begun {
			results++
			onResult(r)
		}
	}
	err = errors.Join(lines.Err(), cmd.Wait())
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err == nil && results == job.Count:
		return nil
	default:
		return &FailedError{seed, err, errs.String()}
	}
}

// A FailedError reports that a worker process did not finish its job.
type FailedError struct {
	Seed   uint64 // the seed that was running
	Err    error  // nil if the process exited with status 0
	Output string // the end of the process's output, such as a panic trace or a test failure
}

func (e *FailedError) Error() string {
	return fmt.Sprintf("sim: seed %d failed: %v\n%s", e.Seed, e.Err, e.Output)
}

func (e *FailedError) Unwrap() error { return e.Err }
