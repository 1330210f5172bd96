// Package story runs a fixed sequence of lock and node events. Tests use it to compare the logs,
// metrics and spans of a trace with a golden file.
package story

import (
	"context"
	"errors"
	"flag"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// Name is the name of the story's lock.
const Name = "settle:2026-06-30"

// A teller runs the steps of the story.
type teller struct {
	t      *testing.T
	nodes  []*redlocktest.Node
	client *redlock.Client // the client with the trace under test
	other  *redlock.Client
}

// Tell runs the story in fake time. It calls every hook of trace, in a deterministic order.
func Tell(t *testing.T, trace *redlock.Trace) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		nodes := redlocktest.Nodes(3)
		for i, n := range nodes {
			n.Slow(time.Duration(i+1) * 2 * time.Millisecond) // a quorum answers after 4 ms
		}
		s := &teller{
			t: t, nodes: nodes,
			client: redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Trace: trace}),
			other:  redlocktest.NewClient(t, nodes, &redlock.Options{Fencing: true, Owner: "server-2"}),
		}
		s.aJob()
		s.anotherHolds()
		s.aNodeForgets()
		s.aLockRunsOut()
		s.answersAreLost()
		s.anOutage()
		s.aDelay()
	})
}

// TellWithout is like Tell, but first clears the hook of trace with the given name, unless the name
// is empty.
func TellWithout(t *testing.T, trace *redlock.Trace, function string) {
	t.Helper()
	if function != "" {
		reflect.ValueOf(trace).Elem().FieldByName(function).SetZero()
	}
	Tell(t, trace)
}

var update = flag.Bool("update", false, "write testdata/story.txt anew")

// Compare compares got with the golden file testdata/story.txt.
func Compare(t *testing.T, got string) {
	t.Helper()
	const file = "testdata/story.txt"
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, string(want), got)
}

// NeedsEachFunction checks that disabling any hook of the trace changes the output, except for the
// hooks named in silent. told returns the output of the story with the named hook disabled.
func NeedsEachFunction(t *testing.T, told func(t *testing.T, without string) string, silent ...string) {
	t.Helper()
	whole := told(t, "")
	for _, f := range reflect.VisibleFields(reflect.TypeFor[redlock.Trace]()) {
		if slices.Contains(silent, f.Name) {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			assert.False(t, whole == told(t, f.Name), "nothing is missing without it")
		})
	}
}

// settle waits for background work to finish.
func (s *teller) settle() { time.Sleep(time.Minute) }

func (s *teller) acquire(c *redlock.Client, ttl time.Duration) *redlock.Lock {
	s.t.Helper()
	lock, err := c.TryAcquire(context.Background(), Name, ttl)
	if err != nil {
		s.t.Fatal(err)
	}
	return lock
}

func (s *teller) release(l *redlock.Lock) {
	s.t.Helper()
	if err := l.Release(context.Background()); err != nil {
		s.t.Fatal(err)
	}
}

func (s *teller) expect(err, want error) {
	s.t.Helper()
	if !errors.Is(err, want) {
		s.t.Fatalf("got %v, want %v", err, want)
	}
}

// aJob holds the lock for 25 s with a TTL of 30 s, which takes two extensions.
func (s *teller) aJob() {
	err := s.client.Do(context.Background(), Name, 30*time.Second, func(context.Context, *redlock.Lock) error {
		time.Sleep(25 * time.Second)
		return nil
	})
	s.expect(err, nil)
	s.settle()
}

// anotherHolds lets another client hold the lock for 0.2 s. TryAcquire fails, and Acquire waits.
func (s *teller) anotherHolds() {
	held := s.acquire(s.other, 30*time.Second)
	_, err := s.client.TryAcquire(context.Background(), Name, 30*time.Second)
	s.expect(err, redlock.ErrHeld)
	time.AfterFunc(200*time.Millisecond, func() { _ = held.Release(context.Background()) })
	lock, err := s.client.Acquire(context.Background(), Name, 30*time.Second)
	s.expect(err, nil)
	s.release(lock)
	s.settle()
}

// aNodeForgets flushes a node while the lock is held. The holder repairs the key, and later extends it.
func (s *teller) aNodeForgets() {
	lock := s.acquire(s.client, 30*time.Second)
	time.Sleep(time.Second)
	s.nodes[0].Forget()
	time.Sleep(time.Second)
	s.expect(lock.Extend(context.Background(), 30*time.Second), nil)
	s.release(lock)
	s.settle()
}

// aLockRunsOut lets a lock expire without extending it.
func (s *teller) aLockRunsOut() {
	lock := s.acquire(s.client, 10*time.Second)
	s.settle()
	s.expect(lock.Release(context.Background()), redlock.ErrLost)
}

// answersAreLost drops one node's replies to the SET and to the delete. Each loss makes the node
// suspect, and the second starts a background cleanup.
func (s *teller) answersAreLost() {
	s.nodes[2].DropReplies(1)
	lock := s.acquire(s.client, 30*time.Second)
	time.Sleep(time.Second)
	s.nodes[2].DropReplies(1)
	s.release(lock)
	s.settle()
}

// anOutage takes down two of three nodes, and brings only the first back. They fail one after the
// other, because the client dials concurrently and would report simultaneous failures in either
// order.
func (s *teller) anOutage() {
	s.nodes[0].Down()
	s.expect(s.client.Connect(context.Background()), nil)
	synctest.Wait() // waits for the dial that the quorum did not need
	s.nodes[1].Down()
	_, err := s.client.TryAcquire(context.Background(), Name, 30*time.Second)
	s.expect(err, redlock.ErrNoQuorum)
	s.nodes[0].Up()
	s.settle()
	s.release(s.acquire(s.client, 30*time.Second))
	s.settle()
}

// aDelay acquires the lock with the loss guard, while the node from anOutage is still down.
func (s *teller) aDelay() {
	lock, err := s.client.TryAcquire(context.Background(), Name, time.Second, func(o *redlock.Options) { o.LossGuard = time.Second })
	s.expect(err, nil)
	s.release(lock)
	s.settle()
}
