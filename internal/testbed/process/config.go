package process

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"

	"github.com/quorumlock/redlock/internal/testbed/port"
)

// Config says which server to run and how. The zero value runs redis-server without persistence, on
// a free port and in a temporary data folder.
type Config struct {
	// Command is the program, as a path or a name in PATH, and its first arguments. It may be a
	// wrapper that execs the server, such as chroot or the dynamic loader. Nil means redis-server.
	Command []string

	// Port is the server's port on 127.0.0.1, which stays the same across restarts. Zero picks a
	// free port and reserves it until Stop.
	Port int

	// Dir is an existing folder for the server's data. Empty means a
	// temporary one, which Stop removes.
	Dir string

	// AppendOnly makes the server sync every write to disk before it replies, so that Restart(true)
	// loses no data.
	AppendOnly bool

	// TLS, if not nil, makes the server also accept TLS on a second port; see [Server.SecureAddr].
	// A server that was built without TLS then fails to start.
	TLS *Authority

	// Args are appended to the server's arguments and override this package's defaults.
	Args []string

	// Env is added to the environment, as "KEY=value".
	Env []string
}

func (c *Config) command() []string {
	if len(c.Command) == 0 {
		return []string{"redis-server"}
	}
	return c.Command
}

// arguments returns the server's command-line arguments.
func (c *Config) arguments(ports []*port.Reservation, dir string) []string {
	args := []string{
		"--bind", "127.0.0.1",
		"--port", strconv.Itoa(ports[0].Number()),
		"--protected-mode", "no",
		"--dir", dir,
		"--save", "",
		"--appendonly", "no",
		// An OOM error from the server is easier to diagnose than a machine that is out of memory.
		"--maxmemory", "64mb",
		"--maxmemory-policy", "noeviction",
	}
	if c.AppendOnly {
		args = append(args, "--appendonly", "yes", "--appendfsync", "always")
	}
	if c.TLS != nil {
		args = append(args, c.TLS.arguments(ports[1].Number())...)
	}
	return append(args, c.Args...)
}

// find returns an error if the configured program cannot run on this machine.
func (c *Config) find() error {
	if !supported {
		return errors.New("process: servers run on Linux only")
	}
	if _, err := exec.LookPath(c.command()[0]); err != nil {
		return fmt.Errorf("process: %w", err)
	}
	return nil
}
