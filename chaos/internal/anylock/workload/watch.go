package workload

import (
	"context"
	"time"

	"github.com/quorumlock/redlock/internal/wait"
)

// watchGrants calls Blocked periodically while there is no grant, until ctx ends. Every wait that lasts
// for the recovery time gets at least one call.
func (r *run) watchGrants(ctx context.Context) {
	for wait.For(ctx, r.Recovery/4) == nil {
		if r.Log.Now()-time.Duration(r.lastGrant.Load()) >= r.Recovery/2 {
			r.Blocked()
		}
	}
}
