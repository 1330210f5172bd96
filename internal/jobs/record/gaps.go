package record

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorumlock/redlock/internal/lock/nodeset"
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

// Fill writes the missing copies. It ignores errors, because a monitor need not have the permission to
// write, and its next check finds any gap that remains.
//
// Fill reads each key again. A delete in progress also looks like a gap, and a copy from the first read
// could arrive after "redlock unlock" has verified that the record is gone.
func (g *Gaps) Fill(ctx context.Context, store Store) {
	var repairs errgroup.Group
	repairs.SetLimit(maxRepairs)
	for name := range g.names {
		repairs.Go(func() error {
			_, err := ReadAndRepair(ctx, store, name)
			return err
		})
	}
	_ = repairs.Wait()
}

// maxRepairs limits the concurrent repairs. Each may have to wait for a node that hangs.
const maxRepairs = 128
