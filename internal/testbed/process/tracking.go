package process

import (
	"fmt"
	"strings"

	"github.com/quorumlock/redlock/internal/redis/resp"
)

// Evict makes the server evict every key that has a TTL. It lowers and restores maxmemory in one write, so
// that no other client finds the server full.
func (s *Server) Evict() error {
	c, err := dial(s.Addr())
	if err != nil {
		return err
	}
	defer c.Close()

	settings := [][2]string{{"maxmemory-policy", "volatile-lru"}, {"maxmemory", "1"}, {"maxmemory", "0"}}
	var batch []byte
	for _, setting := range settings {
		batch = resp.AppendCommand(batch, "CONFIG", "SET", setting[0], setting[1])
	}
	if _, err := c.Write(batch); err != nil {
		return fmt.Errorf("process: %w", err)
	}

	for _, setting := range settings {
		reply, err := readReply(c.r)
		if failure, ok := reply.(ReplyError); ok {
			err = failure
		}
		if err != nil {
			return fmt.Errorf("process: setting %s: %w", setting[0], err)
		}
	}
	return nil
}

// Tracks reports whether the server answers, and tracks exactly count keys for CLIENT TRACKING.
func (s *Server) Tracks(count int) bool {
	stats, err := s.Do("INFO", "stats")
	return err == nil && strings.Contains(fmt.Sprint(stats), fmt.Sprintf("tracking_total_keys:%d\r", count))
}
