// Package relay adds a fixed round-trip time to TCP connections.
//
// The relay runs in a child process, so it shares no Go scheduler, heap or CPU accounting
// with the measured client. It delays requests by the whole round trip and forwards
// replies immediately, which needs half as many timers as a symmetric delay. The TCP
// handshake is not delayed. A server that stops reading eventually blocks all connections;
// use the chaos proxy to inject faults.
package relay

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// A Relay is a running relay process. It is not safe for concurrent use.
type Relay struct {
	Addrs []string // one for each target, in the same order

	cmd    *exec.Cmd
	stdin  io.WriteCloser
	stdout *json.Decoder
}

// Start starts a relay that adds rtt to every round trip to the targets.
// The caller must call Close.
func Start(targets []string, rtt time.Duration) (*Relay, error) {
	argument, err := json.Marshal(config{targets, rtt})
	if err != nil {
		return nil, err
	}
	cmd, err := reexec.Command(role, string(argument))
	if err != nil {
		return nil, err
	}
	// With more threads, idle threads would spin on CPUs that the client needs.
	cmd.Env = append(cmd.Env, "GOMAXPROCS=1")
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}
	r := &Relay{cmd: cmd, stdin: stdin, stdout: json.NewDecoder(stdout)}
	if err := r.stdout.Decode(&r.Addrs); err != nil {
		return nil, errors.Join(fmt.Errorf("relay: reading addresses: %w", err), r.Close())
	}
	return r, nil
}

// MaxLag returns the longest time by which a request was forwarded late since the previous
// call. A large lag means that the machine stalled or had no spare CPU.
func (r *Relay) MaxLag() (time.Duration, error) {
	if _, err := io.WriteString(r.stdin, "\n"); err != nil {
		return 0, fmt.Errorf("relay: %w", err)
	}
	var lag time.Duration
	if err := r.stdout.Decode(&lag); err != nil {
		return 0, fmt.Errorf("relay: reading lag: %w", err)
	}
	return lag, nil
}

// Close stops the process and waits for it to exit.
func (r *Relay) Close() error { return errors.Join(r.stdin.Close(), r.cmd.Wait()) }
