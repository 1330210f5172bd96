package record

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

// Gaps is a Reader that notes the records and attempts that a node lacks, so that a monitor can
// repair them after its check.
type Gaps struct {
	Reader

	mu    sync.Mutex
	names map[string]bool // guarded by mu while reads are in progress
}

// Read implements [Reader].
func (g *Gaps) Read(ctx context.Context, name string) (nodeset.Complete, error) {
	replies, err := g.Reader.Read(ctx, name)
	if !IsName(name) || Judge(name, replies, time.Now()).Missing == 0 {
		return replies, err
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.names == nil {
		g.names = map[string]bool{}
	}
	g.names[name] = true
	return replies, err
}

// Found reports whether any read has found a gap.
func (g *Gaps) Found() bool { return len(g.names) > 0 }

// Fill writes the missing copies, and returns the first error with which a node has refused one. A missing
// permission is no error, because a monitor need not have the permission to write.
func (g *Gaps) Fill(ctx context.Context, store Store) error {
	var repairs errgroup.Group
	repairs.SetLimit(maxRepairs)
	for name := range g.names {
		repairs.Go(func() error { return fill(ctx, store, name) })
	}
	return repairs.Wait()
}

// maxRepairs limits the concurrent repairs. Each may have to wait for a node that hangs.
const maxRepairs = 128

// ReadAndRepair is like [Read], but also writes the missing copies.
func ReadAndRepair(ctx context.Context, store Store, name string) (Copies, error) {
	copies, err := Read(ctx, store, name)
	if copies.Missing != 0 {
		_ = fill(ctx, store, name) // the next reader tries again
	}
	return copies, err
}

// fill repairs a gap that an earlier read has found, and returns the error of [Gaps.Fill].
//
// It reads the key again, because a delete in progress also looks like a gap. A copy from the first read
// could arrive after "redlock unlock" has verified that the record is gone.
func fill(ctx context.Context, store Store, name string) error {
	copies, _ := Read(ctx, store, name) // a copy needs no quorum
	for i, reply := range copies.Repair(ctx, store) {
		if copies.Missing.Has(i) && reply.Err != nil && !redisnode.IsDenied(reply.Err) {
			return reply.Err
		}
	}
	return nil
}
