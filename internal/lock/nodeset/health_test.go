package nodeset

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/quorumlock/redlock/clock"
	"github.com/quorumlock/redlock/node"
)

func TestAnswersChangeTheHealthState(t *testing.T) {
	type event struct {
		op node.Op
		node.Answer
	}
	acquire := func(v node.Vote, err error) event { return event{node.OpAcquire, node.Answer{Vote: v, Err: err}} }
	var (
		yes      = acquire(node.VoteYes, nil)
		timeout  = acquire(node.VoteUnknown, node.ErrTimeout)
		unsent   = acquire(node.VoteNotSent, node.ErrTimeout)
		refused  = acquire(node.VoteNotSent, errors.New("connection refused"))
		oom      = acquire(node.VoteError, errors.New("OOM command not allowed"))
		noPerm   = acquire(node.VoteError, node.ConfigError(errors.New("NOPERM")))
		optOut   = node.Answer{Vote: node.VoteError, Err: node.ErrUnsupported}
		releases = slices.Repeat([]event{{node.OpRelease, yes.Answer}}, 100)
	)
	for _, c := range []struct {
		name    string
		events  []event
		want    State
		reach   reach
		changes int
	}{
		{"a reply", []event{yes}, Up, reachable, 0},
		{"timeouts", []event{timeout, timeout}, Suspect, silent, 1},
		{"a suspect replies", []event{timeout, yes}, Up, reachable, 2},
		{"a refused connection", []event{refused}, Down, refusing, 1},
		{"a down node stays down when an unsent request times out", []event{refused, unsent}, Down, silent, 1},
		{"a down node is suspect when a sent request times out", []event{refused, timeout}, Suspect, silent, 2},
		{"a down node replies", []event{refused, yes}, Up, reachable, 2},
		{"a repeated error", []event{oom, oom}, Faulty, reachable, 1},
		{"a different error", []event{oom, noPerm}, Faulty, reachable, 2},
		{"the rejected operation succeeds", []event{noPerm, yes}, Up, reachable, 2},
		{"a full node still accepts deletes", append([]event{oom}, releases...), Faulty, reachable, 1},
		{"a configuration error stays", append([]event{noPerm}, releases...), Faulty, reachable, 1},
		{"local failures", []event{acquire(node.VoteNotSent, node.ErrWithdrawn), acquire(node.VoteNotSent, node.ErrBusy)}, Up, reachable, 0},
		{"an unsent queue request", []event{{node.OpQueue, refused.Answer}}, Up, reachable, 0},
		{"a node without queues", []event{{node.OpQueue, optOut}}, Up, reachable, 0},
		{"a node without swaps", []event{{node.OpSwap, optOut}}, Up, reachable, 0},
		{"a node without extensions", []event{{node.OpExtend, optOut}}, Faulty, reachable, 1},
		{"another error of a queue request", []event{{node.OpQueue, oom.Answer}}, Faulty, reachable, 1},
	} {
		s, _ := newSet(t, "a")
		m, changes := s.Members[0], 0
		s.Hooks.Changed = func(Status) { changes++ }
		for _, e := range c.events {
			m.Observe(&node.Request{Command: &node.Command{Op: e.op}}, Observation{Answer: e.Answer})
		}
		assert.Equal(t, c.want, m.Status().State, c.name)
		assert.Equal(t, c.reach, m.reach(), c.name)
		assert.Equal(t, c.changes, changes, c.name)
	}
}

// A manualClock stands still until the test sets it. It has no timers.
type manualClock struct {
	clock.Clock
	now time.Duration
}

func (c *manualClock) Now() time.Duration { return c.now }

func newSet(t *testing.T, names ...string) (*Set, *manualClock) {
	var nodes []node.Node
	for _, name := range names {
		nodes = append(nodes, node.Func(name, func(context.Context, *node.Command) node.Answer { return node.Answer{Vote: node.VoteYes} }))
	}
	c := &manualClock{}
	s := New(nodes, Config{Clock: c})
	t.Cleanup(func() { assert.NoError(t, s.Close()) })
	return s, c
}
