// Package crowd runs goroutines, clients and processes that contend for one lock.
package crowd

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

// A Crowd waits for one lock when it is told to. Close it.
type Crowd struct {
	members []*member
	each    int // waiters of a member
}

// A member is a process. It writes its turns when it is ready to begin, which are none at
// first, and reads an order to begin and another one to end.
type member struct {
	cmd    *exec.Cmd
	stdin  io.Closer
	orders *json.Encoder
	turns  *json.Decoder
	errs   process.Tail
}

// An order begins or ends the waiting.
type order struct {
	Lock string
	Hold time.Duration // how long each keeps the lock
}

// Start runs the processes, which open their clients, and returns when all are ready. The
// client must be one that [Serve] was called for.
func Start(c *contender.Contender, addrs []string, size Size) (*Crowd, error) {
	crowd := &Crowd{each: size.Clients * size.Goroutines}
	for range size.Processes {
		m, err := start(c, clients{addrs, size.Clients, size.Goroutines})
		if err != nil {
			return nil, errors.Join(err, crowd.Close())
		}
		crowd.members = append(crowd.members, m)
	}
	if _, err := crowd.read(); err != nil {
		return nil, errors.Join(err, crowd.Close())
	}
	return crowd, nil
}

func start(c *contender.Contender, who clients) (*member, error) {
	argument, err := json.Marshal(who)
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
	m := &member{cmd: cmd, errs: process.Tail{Size: 4 << 10}}
	cmd.Stderr = &m.errs
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	m.stdin, m.orders, m.turns = in, json.NewEncoder(in), json.NewDecoder(out)
	return m, cmd.Start()
}

// Begin lets everybody wait for the lock, hold it, release it, and come again at once.
func (c *Crowd) Begin(lock string, hold time.Duration) error { return c.tell(order{lock, hold}) }

// End ends that and returns all turns.
func (c *Crowd) End() ([]Turn, error) {
	if err := c.tell(order{}); err != nil {
		return nil, err
	}
	return c.read()
}

func (c *Crowd) tell(o order) error {
	for _, m := range c.members {
		if err := m.orders.Encode(o); err != nil {
			return fmt.Errorf("crowd: %w: %s", err, m.errs.String())
		}
	}
	return nil
}

func (c *Crowd) read() ([]Turn, error) {
	var all []Turn
	for i, m := range c.members {
		var turns []Turn
		if err := m.turns.Decode(&turns); err != nil {
			return nil, fmt.Errorf("crowd: %w: %s", err, m.errs.String())
		}
		for _, t := range turns {
			t.Waiter += i * c.each
			all = append(all, t)
		}
	}
	return all, nil
}

// Close ends the processes, which close their clients before.
func (c *Crowd) Close() error {
	var errs []error
	for _, m := range c.members {
		errs = append(errs, m.stdin.Close())
	}
	for _, m := range c.members {
		if err := m.cmd.Wait(); err != nil {
			errs = append(errs, fmt.Errorf("crowd: %w: %s", err, m.errs.String()))
		}
	}
	return errors.Join(errs...)
}
