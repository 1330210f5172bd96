package redlocktest_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
)

// A store keeps values under keys, with an expiry.
type store struct {
	mu   sync.Mutex
	keys map[string]kept // guarded by mu
}

type kept struct {
	value   string
	expires time.Time
}

// do executes one command. An implementation that can block must honor ctx. A store shared by
// several clients must measure expiry with its own clock, not with the clients' clocks.
func (s *store) do(_ context.Context, c *node.Command) node.Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.keys[c.Key]
	ok = ok && time.Now().Before(found.expires)
	until := time.Now().Add(c.TTL)

	switch c.Op {
	case node.OpAcquire, node.OpHeal:
		if ok {
			return node.Answer{Vote: node.VoteForeign, Value: found.value}
		}
		s.put(c.Key, kept{c.Value, until})
		return node.Answer{Vote: node.VoteYes}

	case node.OpExtend, node.OpRelease, node.OpMark:
		switch {
		case !ok:
			return node.Answer{Vote: node.VoteAbsent}
		case found.value != c.Value:
			return node.Answer{Vote: node.VoteForeign, Value: found.value}
		case c.Op == node.OpRelease:
			delete(s.keys, c.Key)
		case c.Op == node.OpMark:
			s.put(c.Key, kept{c.Mark(), until})
		case until.After(found.expires): // an extension never shortens
			s.put(c.Key, kept{c.Value, until})
		}
		return node.Answer{Vote: node.VoteYes}

	default: // optional and future operations, such as node.OpLook
		return node.Answer{Vote: node.VoteError, Err: node.ErrUnsupported}
	}
}

func (s *store) put(key string, k kept) {
	if s.keys == nil {
		s.keys = make(map[string]kept)
	}
	s.keys[key] = k
}

// This example implements a custom node with a map. Test your own implementation with
// redlocktest.Conform.
func Example_nodeFunc() {
	var nodes []node.Node
	for _, name := range []string{"store-1", "store-2", "store-3"} {
		nodes = append(nodes, node.Func(name, new(store).do))
	}
	client, err := redlock.NewFrom(nodes, &redlock.Options{NodeTimeout: 10 * time.Second, RetryFor: 30 * time.Second})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer client.Close()

	ctx := context.Background()
	lock, err := client.TryAcquire(ctx, "settle", 30*time.Second)
	fmt.Println("acquired:", err == nil)
	fmt.Println("released:", lock.Release(ctx) == nil)
	// Output:
	// acquired: true
	// released: true
}
