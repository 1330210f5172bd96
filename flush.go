package redlock

import (
	"context"
	"slices"
	"time"

	"github.com/quorumlock/redlock/node"
)

// drain waits until nothing is in progress, and reports whether that happened before ctx ended.
func (f *fleet) drain(ctx context.Context) bool {
	select {
	case <-f.whenIdle():
		return true
	case <-ctx.Done():
		return false
	}
}

// flush sends each pending deletion once more, and returns the keys that may still block a quorum.
func (f *fleet) flush(ctx context.Context) (keys []string) {
	ctx, cancel := context.WithTimeout(ctx, f.connectTimeout)
	defer cancel()
	results := make(chan map[string]string, len(f.voters))
	for _, v := range f.voters {
		go func() { results <- v.flush(ctx) }()
	}
	clean, copies := 0, map[string]int{}
	for range f.voters {
		left := <-results
		if len(left) == 0 {
			if clean++; clean == f.quorum {
				defer time.AfterFunc(slowConnect, cancel).Stop()
			}
		}
		for value, key := range left {
			if copies[value]++; copies[value] > len(f.voters)-f.quorum {
				keys = append(keys, key)
			}
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// flush returns the keys, by value, whose deletion the node did not confirm.
func (v *voter) flush(ctx context.Context) map[string]string {
	var commands []*node.Command
	left := map[string]string{}
	v.mu.Lock()
	for e := v.reaper.ages.Front(); e != nil; e = e.Next() {
		c := e.Value.(*search).command
		commands, left[c.Value] = append(commands, c), c.Key
	}
	v.mu.Unlock()
	if len(commands) == 0 || v.node.Connect(ctx) != nil {
		return left
	}
	deleted := make(chan string, len(commands))
	for _, c := range commands {
		v.node.Send(node.NewRequest(c, v.fleet.nodeTimeout, func(a node.Answer) {
			if a.Vote == node.VoteYes || a.Vote.Denies() {
				deleted <- c.Value
			} else {
				deleted <- ""
			}
		}))
	}
	for range commands {
		select {
		case value := <-deleted:
			delete(left, value)
		case <-ctx.Done():
			return left
		}
	}
	return left
}
