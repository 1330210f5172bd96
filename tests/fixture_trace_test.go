package tests

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// A traceLog records the events of a client's Trace. The zero value is ready to use.
type traceLog struct {
	mu       sync.Mutex
	attempts []error
	waits    map[any][]time.Duration // retry delays, by the context's waiterKey value
	tries    map[any]int             // number of attempts, by the same value
	extended []error
	lost     []error
}

type waiterKey struct{}

func (c *traceLog) hooks() *redlock.Trace {
	c.waits, c.tries = map[any][]time.Duration{}, map[any]int{}
	return &redlock.Trace{
		Attempt: func(ctx context.Context, i redlock.AttemptInfo) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.attempts = append(c.attempts, i.Err)
			c.tries[ctx.Value(waiterKey{})]++
		},
		Wait: func(ctx context.Context, i redlock.WaitInfo) {
			c.mu.Lock()
			defer c.mu.Unlock()
			who := ctx.Value(waiterKey{})
			c.waits[who] = append(c.waits[who], i.Duration)
		},
		Extended: func(_ context.Context, i redlock.ExtendedInfo) {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.extended = append(c.extended, i.Err)
		},
		Ended: func(_ context.Context, i redlock.EndedInfo) {
			c.mu.Lock()
			defer c.mu.Unlock()
			if errors.Is(i.Err, redlock.ErrLost) {
				c.lost = append(c.lost, i.Err)
			}
		},
	}
}

// failedExtensions returns how many extensions failed.
func (c *traceLog) failedExtensions() (count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, err := range c.extended {
		if err != nil {
			count++
		}
	}
	return count
}

// An orphanLog records the calls of Trace.Orphan, which reports the progress of background cleanup.
type orphanLog struct {
	mu     sync.Mutex
	states map[redlock.OrphanState]int
}

func (o *orphanLog) trace() *redlock.Trace {
	o.states = make(map[redlock.OrphanState]int)
	return &redlock.Trace{Orphan: func(i redlock.OrphanInfo) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.states[i.State]++
	}}
}

func (o *orphanLog) count(s redlock.OrphanState) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.states[s]
}

// withOneNodeLeft returns a client of three nodes, of which two are down.
func (o *orphanLog) withOneNodeLeft(t *testing.T) (*redlock.Client, []*redlocktest.Node) {
	t.Helper()
	nodes := redlocktest.Nodes(3)
	client := redlocktest.NewClient(t, nodes, &redlock.Options{Trace: o.trace()})
	require.NoError(t, client.Connect(ctx))
	nodes[0].Down()
	nodes[1].Down()
	return client, nodes
}
