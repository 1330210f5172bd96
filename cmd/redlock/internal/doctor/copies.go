package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/keyscan"
	"github.com/quorumlock/redlock/internal/nodeset"
	"github.com/quorumlock/redlock/internal/record"
	"github.com/quorumlock/redlock/internal/token"
	protocol "github.com/quorumlock/redlock/node"
)

// findIncomplete looks for a record that lacks copies. The scan and the reads each get limit. The
// check is optional, so an error ends it silently, and a denied command is not sent again.
func (all readers) findIncomplete(ctx context.Context, prefix string, limit time.Duration) record.Copies {
	var scanners []*redis.Client
	for _, r := range all {
		if r.down == "" {
			scanners = append(scanners, r.reads)
		}
	}
	scanning, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	names, _ := keyscan.IncompleteRecords(scanning, scanners, prefix)
	ctx, cancel = context.WithTimeout(ctx, limit)
	defer cancel()
	for _, name := range names {
		replies := make(nodeset.Complete, len(all))
		for i, r := range all {
			if r.down != "" {
				continue
			}
			switch value, err := r.locks.Get(ctx, prefix+name).Result(); { // -read-only runs no scripts
			case errors.Is(err, redis.Nil):
				replies[i].Vote = protocol.VoteAbsent
			case err != nil:
				return record.Copies{}
			default:
				replies[i].Found, replies[i].Left = token.Found{Value: token.Value(value), Known: true}, -1
			}
		}
		if c := record.Judge(name, replies, time.Now()); c.Missing != 0 {
			return c
		}
	}
	return record.Copies{}
}

func copies(f *fleet, _ []*master) (found []finding) {
	for i := range f.incomplete.Missing.Indexes {
		found = addNode(found, finding{Level: warn, Text: "records of redlock once lack copies, such as " + display.Text(f.incomplete.Name)}, f.masters[i].name)
	}
	return found
}
