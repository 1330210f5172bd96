// Package crowd runs goroutines, clients and processes that contend for one lock.
package contention

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/chaos/testbed/reexec"
)

// A Size is how many wait: in so many processes, each with so many clients, each with so
// many goroutines.
type Size struct{ Processes, Clients, Goroutines int }

// A Group waits for one lock when it is told to. Close it.
type Group struct {
	children        []*child
	waitersPerChild int // waiters of a member
}

// A child is a process. It writes its turns when it is ready to begin, which are none at
// first, and reads an order to begin and another one to end.
type child struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	requests *json.Encoder
	turns    *json.Decoder
	errs     process.Tail
}

// An request begins or ends the waiting.
type request struct {
	Lock string
	Hold time.Duration // how long each keeps the lock
}

// Start runs the processes, which open their clients, and returns when all are ready. The
// client must be one that [Serve] was called for.
func Start(c *contender.Contender, addrs []string, size Size) (*Group, error) {
	group := &Group{waitersPerChild: size.Clients * size.Goroutines}
	for range size.Processes {
		p, err := start(c, childConfig{addrs, size.Clients, size.Goroutines})
		if err != nil {
			return nil, errors.Join(err, group.Close())
		}
		group.children = append(group.children, p)
	}
	if _, err := group.read(); err != nil {
		return nil, errors.Join(err, group.Close())
	}
	return group, nil
}

func start(c *contender.Contender, config childConfig) (*child, error) {
	argument, err := json.Marshal(config)
	if err != nil {
		return nil, err
	}
	cmd, err := reexec.Command(role(c), string(argument))
	if err != nil {
		return nil, err
	}
	if c.Program != "" {
		cmd.Path = c.Program
	}
	p := &child{cmd: cmd, errs: process.Tail{Size: 4 << 10}}
	cmd.Stderr = &p.errs
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.stdin, p.requests, p.turns = in, json.NewEncoder(in), json.NewDecoder(out)
	return p, cmd.Start()
}

// Begin lets everybody wait for the lock, hold it, release it, and come again at once.
func (c *Group) Begin(lock string, hold time.Duration) error { return c.send(request{lock, hold}) }

// End ends that and returns all turns.
func (c *Group) End() ([]Turn, error) {
	if err := c.send(request{}); err != nil {
		return nil, err
	}
	return c.read()
}

func (c *Group) send(o request) error {
	for _, p := range c.children {
		if err := p.requests.Encode(o); err != nil {
			return fmt.Errorf("crowd: %w: %s", err, p.errs.String())
		}
	}
	return nil
}

func (c *Group) read() ([]Turn, error) {
	var all []Turn
	for i, p := range c.children {
		var turns []Turn
		if err := p.turns.Decode(&turns); err != nil {
			return nil, fmt.Errorf("crowd: %w: %s", err, p.errs.String())
		}
		for _, t := range turns {
			t.Waiter += i * c.waitersPerChild
			all = append(all, t)
		}
	}
	return all, nil
}

// Close ends the processes, which close their clients before.
func (c *Group) Close() error {
	var errs []error
	for _, p := range c.children {
		errs = append(errs, p.stdin.Close())
	}
	for _, p := range c.children {
		if err := p.cmd.Wait(); err != nil {
			errs = append(errs, fmt.Errorf("crowd: %w: %s", err, p.errs.String()))
		}
	}
	return errors.Join(errs...)
}
