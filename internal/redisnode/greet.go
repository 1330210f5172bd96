package redisnode

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/resp"
	"github.com/quorumlock/redlock/node"
)

// open connects c. After the login, it loads the common scripts and, if the node reports
// uptimes, sends INFO server in the same round trip.
func (c *conn) open(ctx context.Context) (err error) {
	s := c.sender
	var unusable error
	greet := func(ctx context.Context, client *redis.Client) error {
		pipe := client.Conn().Pipeline()
		loads := map[node.Op]*redis.StringCmd{}
		for _, op := range loaded(s.settings.Fencing) {
			loads[op] = pipe.ScriptLoad(ctx, sources[op])
		}
		var info *redis.StringCmd
		if s.reportsUptime.Load() {
			info = pipe.Info(ctx, "server")
		}
		_, err := pipe.Exec(ctx)
		for op, load := range loads {
			c.loadedLocked(op, load.Val(), load.Err()) // c is not shared yet
		}
		if info != nil {
			c.process, unusable = parseProcess(info.Val(), info.Err(), s.clock.Now())
		}
		return err
	}
	if c.socket, err = s.open(ctx, s.lockOptions(), greet); err != nil {
		return err
	}
	if _, _, rest := c.buffered(); !errors.Is(rest, resp.ErrIncomplete) {
		unusable = errBadReply // a leftover reply would be matched to the first request
	}
	if unusable != nil {
		c.cancel()
		return s.openError(unusable)
	}
	s.observer.connected(c.scripts)
	if p := s.provider; p != nil {
		p.update(func() { p.refusal = nil })
		c.wakeWriter() // the credentials may have changed during the handshake
	}
	return nil
}
