package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// errForbidden means that a server took a step that the guards must prevent.
var errForbidden = fmt.Errorf("%w: forbidden step", errBroken)

// A server is the handle of a child process that runs a task.
type server struct {
	*process.Child
	scenario *scenario
	name     string
	in       *os.File
	lines    chan string // its output; closed when it exits
}

// start starts a server. runScenario kills the servers that are still running at the end.
func (s *scenario) start(t task) (*server, error) {
	text, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	cmd, err := reexec.Command(role, string(text))
	if err != nil {
		return nil, err
	}
	stdin, in, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	out, stdout, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, stdin.Close(), in.Close())
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stdout
	child, err := process.StartChild(cmd)
	if err = errors.Join(err, stdin.Close(), stdout.Close()); err != nil {
		return nil, errors.Join(err, in.Close(), out.Close())
	}
	server := &server{Child: child, scenario: s, name: t.Name, in: in, lines: make(chan string, 1000)}
	s.servers = append(s.servers, server)
	go server.listen(out)
	return server, nil
}

// listen prints the server's output and copies it to s.lines.
func (s *server) listen(out *os.File) {
	defer close(s.lines)
	defer out.Close()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		s.scenario.line(s.name, lines.Text())
		s.lines <- lines.Text()
	}
}

// until waits for an output line that starts with the given text. It returns an error if the server
// exits first, or prints a line that starts with one of the forbidden prefixes that follow the
// text.
func (s *server) until(ctx context.Context, text string, never ...string) error {
	for {
		select {
		case line, more := <-s.lines:
			if !more {
				return fmt.Errorf("%w: %s exited without printing %q", errBroken, s.name, text)
			}
			if strings.HasPrefix(line, text) {
				return nil
			}
			for _, n := range never {
				if strings.HasPrefix(line, n) {
					return fmt.Errorf("%w: %s printed %q before %q", errForbidden, s.name, line, text)
				}
			}
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s to print %q: %w", s.name, text, context.Cause(ctx))
		}
	}
}

// proceed lets the server continue past its WaitAt message. It may be called before the server has
// printed that message.
func (s *server) proceed() error {
	_, err := s.in.WriteString("\n")
	return err
}

// end kills the server if it is still running.
func (s *server) end() {
	_ = s.Kill()
	_ = s.in.Close()
	for range s.lines { // wait until its remaining output is printed
	}
}
