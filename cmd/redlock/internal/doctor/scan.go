package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/direct"
	"github.com/quorumlock/redlock/internal/redis/cluster"
)

const (
	maxEndless   = 5           // how many keys without an expiry are reported per master
	minScanLimit = time.Minute // the time limit of -scan, unless the connect timeout is longer
)

// errScanLimit means that a server has replied to every request, but has too many keys.
var errScanLimit = errors.New("-scan reached its time limit before it had read every key")

// readKeys looks for keys without an expiry if -scan is set.
func (r *reader) readKeys(ctx context.Context) {
	if !r.scan || r.isSentinel() {
		r.facts["keys"] = collected
		return
	}

	// A context's deadline would interrupt a request, which looks like a failed connection.
	deadline := time.Now().Add(max(minScanLimit, r.timeout))
	for cursor := uint64(0); time.Now().Before(deadline); {
		keys, next, err := r.reads.Scan(ctx, cursor, direct.Escape(r.prefix)+"*", batchSize).Result()
		if err != nil {
			r.unread["keys"] = gap{"+scan", err}
			return
		}
		if err := r.readExpiries(ctx, keys); err != nil {
			r.unread["keys"] = gap{"+pttl", err}
			return
		}
		if next == 0 || len(r.endless) == maxEndless {
			r.facts["keys"] = collected
			return
		}
		cursor = next
	}
	r.unread["keys"] = gap{err: errScanLimit}
}

// readExpiries adds the keys that never expire to r.endless, in one round trip.
func (r *reader) readExpiries(ctx context.Context, keys []string) error {
	pipe := r.nodeReads.Pipeline()
	replies := make([]*redis.DurationCmd, len(keys))
	for i, key := range keys {
		replies[i] = pipe.PTTL(ctx, key)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return err
	}

	const noExpiry = -1
	for i, key := range keys {
		isCounter := key == r.prefix+fences || r.members != nil && cluster.TrimSuffix(key) == r.prefix+fences
		if replies[i].Val() == noExpiry && !isCounter && len(r.endless) < maxEndless {
			r.endless = append(r.endless, key)
		}
	}
	return nil
}
