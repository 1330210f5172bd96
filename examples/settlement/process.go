package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/reexec"
)

// errForbidden means that a server took a step that the guards must prevent.
var errForbidden = fmt.Errorf("%w: forbidden step", errBroken)

// A server is the process that carries out an order, as the story sees it.
type server struct {
	*process.Child
	story *story
	name  string
	in    *os.File
	lines chan string // what it says; closed when it has ended
}

// start starts a server. The story ends it, if nothing else does.
func (s *story) start(o order) (*server, error) {
	text, err := json.Marshal(o)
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
	server := &server{Child: child, story: s, name: o.Name, in: in, lines: make(chan string, 1000)}
	s.servers = append(s.servers, server)
	go server.listen(out)
	return server, nil
}

// listen tells what the server says.
func (s *server) listen(out *os.File) {
	defer close(s.lines)
	defer out.Close()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		s.story.line(s.name, lines.Text())
		s.lines <- lines.Text()
	}
}

// until returns when the server says something that begins with a text, and an error if it
// ends, or says anything that must not come before.
func (s *server) until(ctx context.Context, text string, never ...string) error {
	for {
		select {
		case line, more := <-s.lines:
			if !more {
				return fmt.Errorf("%w: %s has ended, and not said %q", errBroken, s.name, text)
			}
			if strings.HasPrefix(line, text) {
				return nil
			}
			for _, n := range never {
				if strings.HasPrefix(line, n) {
					return fmt.Errorf("%w: %s said %q before %q", errForbidden, s.name, line, text)
				}
			}
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s to say %q: %w", s.name, text, context.Cause(ctx))
		}
	}
}

// proceed lets a server go on that waits, or is going to.
func (s *server) proceed() error {
	_, err := s.in.WriteString("\n")
	return err
}

// end ends the server if it is still there.
func (s *server) end() {
	_ = s.Kill()
	_ = s.in.Close()
	for range s.lines { // what it said last is told
	}
}
