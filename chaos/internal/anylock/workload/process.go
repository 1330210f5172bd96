package workload

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/quorumlock/redlock/chaos/internal/engine/humanize"
)

const (
	marker   = "@@ "    // precedes a reply. It may follow other output that has not ended its line
	maxReply = 64 << 10 // in bytes
)

// A process is a long-lived program that prints one reply when it is ready, and then one reply for each
// line of its standard input. Only kill may be called concurrently with other methods.
type process struct {
	session *session
	stdin   io.Writer
	running sync.WaitGroup

	isAsked atomic.Bool // the process owes a reply
	replies chan string // has room for that reply

	broken     context.Context // done when the process has exited or broken the protocol
	markBroken context.CancelCauseFunc
}

// startProcess runs a shell command in a new session. All output other than replies goes to log.
func startProcess(line string, env []string, log io.Writer) (_ *process, err error) {
	stdout, w := io.Pipe()
	cmd := exec.Command("sh", "-c", line)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout = w
	cmd.Stderr = log
	cmd.WaitDelay = time.Second // a child of the process may keep the pipes open

	p := &process{replies: make(chan string, 1)}
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if p.session, err = startInSession(cmd); err != nil {
		return nil, err
	}

	p.isAsked.Store(true)
	p.broken, p.markBroken = context.WithCancelCause(context.Background())
	p.running.Go(func() {
		_ = cmd.Wait() // ProcessState has the result
		p.session.end()
		w.CloseWithError(fmt.Errorf("it exited (%v)", cmd.ProcessState))
	})
	p.running.Go(func() {
		p.markBroken(p.read(stdout, log))
		_, _ = io.Copy(io.Discard, stdout) // otherwise Wait would not return
	})
	return p, nil
}

// read delivers replies until the process exits or breaks the protocol, and returns the cause.
func (p *process) read(stdout io.Reader, log io.Writer) error {
	pieces := bufio.NewScanner(stdout)
	pieces.Buffer(nil, maxReply)
	pieces.Split(splitReplies)
	for pieces.Scan() {
		switch reply, isReply := strings.CutPrefix(pieces.Text(), marker); {
		case !isReply:
			_, _ = log.Write(pieces.Bytes())
		case p.isAsked.Swap(false):
			p.replies <- strings.TrimSpace(reply)
		default:
			_, _ = log.Write(pieces.Bytes())
			return errors.New("it printed a reply without a request")
		}
	}

	if errors.Is(pieces.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("it printed a reply of more than %d KiB", maxReply>>10)
	}
	return pieces.Err()
}

// splitReplies is a [bufio.SplitFunc]. A token is either a reply, from its marker to the end of its line,
// or a piece of other output, whose lines may have any length.
func splitReplies(data []byte, atEOF bool) (advance int, token []byte, err error) {
	switch start := bytes.Index(data, []byte(marker)); {
	case start == 0:
		advance = bytes.IndexByte(data, '\n') + 1
	case start > 0:
		advance = start
	case atEOF:
		advance = len(data)
	default: // the last two bytes may begin a marker
		advance = max(len(bytes.TrimRight(data, "@")), len(data)-2)
	}

	if advance == 0 {
		return 0, nil, nil
	}
	return advance, data[:advance], nil
}

// send sends a request, unless the process is broken. The previous request must have been awaited.
func (p *process) send(request string) {
	if p.broken.Err() == nil {
		p.isAsked.Store(true)
		_, _ = fmt.Fprintln(p.stdin, request) // await reports an exit
	}
}

// await returns the next reply without its marker. After an error, the process is broken.
func (p *process) await(ctx context.Context, limit time.Duration) (string, error) {
	select {
	case reply := <-p.replies:
		return reply, nil
	case <-p.broken.Done():
		if len(p.replies) > 0 { // the next request reports the cause
			return <-p.replies, nil
		}
	case <-ctx.Done():
		p.markBroken(ctx.Err())
	case <-time.After(limit):
		p.markBroken(fmt.Errorf("it did not reply within %s. A driver must not wait for the lock, and must flush each reply "+
			"to standard output, as a whole line that starts with %q", humanize.Length(limit), marker))
	}
	return "", context.Cause(p.broken)
}

// kill kills all processes of the session, and waits for their output. Standard input stays open until
// then, because a program that reads EOF could release its lock.
func (p *process) kill() {
	p.session.signal(syscall.SIGKILL)
	p.running.Wait()
}
