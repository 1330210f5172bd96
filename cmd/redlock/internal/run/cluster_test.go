//go:build unix

package run

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

// A cluster runs "redlock once" in fake time on three in-memory nodes. Only the job's process is
// simulated; flags, periods, locking and records use the production code.
type cluster struct {
	t     *testing.T
	nodes []*redlocktest.Node

	mu        sync.Mutex
	running   bool
	successes []success
}

type success struct {
	period  string
	started time.Time
}

// A fate is what happens to the job if it starts.
type fate struct {
	takes          time.Duration
	fails, crashes bool
	before         func() // is called just before the job ends
}

// A result describes one invocation.
type result struct {
	status exit.Code
	ran    bool
	said   string // the log and the error
}

const killed = exit.Code(128 + 9)

// simulate runs test in fake time, starting at midnight UTC on January 1, 2026.
func simulate(t *testing.T, test func(c *cluster)) {
	t.Setenv(tokenVariable, "")
	synctest.Test(t, func(t *testing.T) {
		sleepUntil(january(1, "00:00:00"))
		test(&cluster{t: t, nodes: redlocktest.Nodes(3)})
	})
}

func january(day int, clock string) time.Time {
	t, _ := time.Parse(time.DateTime, "2026-01-01 "+clock)
	return t.AddDate(0, 0, day-1)
}

func sleepUntil(t time.Time) { time.Sleep(time.Until(t)) }

// runOnce runs "redlock once" in this process, or "redlock run" if args starts with "run". It parses
// args, and passes the invocation to the callback, which must set the invocation's client.
func runOnce(ctx context.Context, args []string, log io.Writer, run func(context.Context, *invocation) error) error {
	s := &settings{}
	s.masters.Stderr = log
	command := s.onceCommand()
	if args[0] == "run" {
		command = s.runCommand()
	}
	command.HideHelp = true // the help flag is shared between commands
	command.ExitErrHandler = func(context.Context, *cli.Command, error) {}
	command.Action = func(ctx context.Context, command *cli.Command) error {
		if err := input.Parse(command); err != nil {
			return err
		}
		v, err := s.newInvocation(command)
		if err != nil {
			return err
		}
		return run(ctx, v)
	}
	return command.Run(ctx, args)
}

// once runs "redlock once" with the flags. Any goroutine may call it.
func (c *cluster) once(flags string, f fate) (r result) {
	var log strings.Builder
	args := strings.Fields("once -ttl 5m " + flags + " settle job")
	err := runOnce(context.Background(), args, &log, func(ctx context.Context, v *invocation) error {
		v.client = redlocktest.NewClient(c.t, c.nodes, &redlock.Options{
			RestartGuard: v.masters.RestartGuard, LossGuard: v.masters.LossGuard, Trace: v.outages.Trace(),
		})
		defer v.client.Close()
		return v.run(ctx, func() (bool, error) { r.ran = true; return true, c.job(v.client, v.periodID(), f) })
	})
	r.status, r.said = exit.CodeOf(err), log.String()
	if err != nil {
		r.said += err.Error()
	}
	if r.ran && f.crashes { // a process that is killed reports nothing
		r.status, r.said = killed, ""
	}
	return r
}

// fromGo runs the same daily job with the Go package "once".
func (c *cluster) fromGo(opts *once.Options, f fate) error {
	client := redlocktest.NewClient(c.t, c.nodes, nil)
	defer client.Close()
	job, err := once.New(client, "settle", once.Day, opts)
	if err != nil {
		return err
	}
	return job.Do(context.Background(), func(_ context.Context, p once.Period, _ *redlock.Lock) error { return c.job(client, p.ID, f) })
}

func (c *cluster) job(client *redlock.Client, period string, f fate) error {
	c.mu.Lock()
	assert.False(c.t, c.running, "two jobs overlap")
	c.running = true
	c.mu.Unlock()
	s := success{period: period, started: time.Now()}
	time.Sleep(f.takes)
	if f.before != nil {
		f.before()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = false
	switch {
	case f.crashes:
		_ = client.Close() // leaves the keys to expire
		return &exit.Error{Code: killed, Err: errSilent}
	case f.fails:
		return &exit.Error{Code: 1, Err: errSilent}
	}
	c.successes = append(c.successes, s)
	return nil
}

// start runs "redlock once" in the background at the given time.
func (c *cluster) start(at time.Time, flags string, f fate) <-chan result {
	done := make(chan result, 1)
	go func() {
		sleepUntil(at)
		done <- c.once(flags, f)
	}()
	return done
}

func (c *cluster) at(at time.Time, flags string, f fate) result { return <-c.start(at, flags, f) }

func (c *cluster) periods() (ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.successes {
		ids = append(ids, s.period)
	}
	return ids
}
