// Package contention runs workloads on one lock: a [Group] of child processes whose goroutines
// repeatedly acquire it, and a [Service] whose requests arrive at random.
package contention

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"

	"github.com/quorumlock/redlock/bench/internal/contender"
	"github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/internal/testbed/reexec"
)

// A Size is the number of processes, of clients per process and of goroutines per client. Each
// goroutine is one waiter.
type Size struct{ Processes, Clients, Goroutines int }

// A Group is a set of child processes that contend for one lock. The caller must call Close.
type Group struct {
	children        []*child
	waitersPerChild int
}

// A child is a child process. It writes a JSON list of turns at startup (empty, to signal that it
// is ready) and after each run. It reads one request to begin a run and another to end the run.
type child struct {
	cmd      *exec.Cmd
	stdin    io.Closer
	requests *json.Encoder
	turns    *json.Decoder
	errs     process.Tail
}

// A request begins or ends a run. The fields of the request that ends a run are ignored.
type request struct {
	Lock string
	Hold time.Duration // how long each waiter holds the lock
}

// Start starts the processes and waits until they have opened their clients. The program must have
// passed c to [Serve].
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

// Begin starts a run, in which every waiter repeatedly acquires the lock, holds it and releases it.
func (c *Group) Begin(lock string, hold time.Duration) error { return c.send(request{lock, hold}) }

// End stops the run and returns the turns of all waiters.
func (c *Group) End() ([]Turn, error) {
	if err := c.send(request{}); err != nil {
		return nil, err
	}
	return c.read()
}

func (c *Group) send(o request) error {
	for _, p := range c.children {
		if err := p.requests.Encode(o); err != nil {
			return fmt.Errorf("contention: %w: %s", err, p.errs.String())
		}
	}
	return nil
}

func (c *Group) read() ([]Turn, error) {
	var all []Turn
	for i, p := range c.children {
		var turns []Turn
		if err := p.turns.Decode(&turns); err != nil {
			return nil, fmt.Errorf("contention: %w: %s", err, p.errs.String())
		}
		for _, t := range turns {
			t.Waiter += i * c.waitersPerChild
			all = append(all, t)
		}
	}
	return all, nil
}

// Close tells the processes to close their clients, and waits for them to exit.
func (c *Group) Close() error {
	var errs []error
	for _, p := range c.children {
		errs = append(errs, p.stdin.Close())
	}
	for _, p := range c.children {
		if err := p.cmd.Wait(); err != nil {
			errs = append(errs, fmt.Errorf("contention: %w: %s", err, p.errs.String()))
		}
	}
	return errors.Join(errs...)
}
