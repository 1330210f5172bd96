package fleet

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorumlock/redlock/internal/redis/resp"
	"github.com/quorumlock/redlock/internal/testbed/process"
)

// A server is a redis-server process. It tracks the size of its own commands and their replies, so
// that Stats can subtract them from the byte counts.
type server struct {
	*process.Server

	mu      sync.Mutex
	in, out int64 // bytes of our own traffic since Reset; guarded by mu
}

func (s *server) Reset() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.Do("CONFIG", "RESETSTAT")
	s.in, s.out = 0, int64(len("+OK\r\n")) // Redis sends this reply after the reset
	return err
}

func (s *server) Stats() (Stats, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reply, err := s.Do("INFO", "everything")
	if err != nil {
		return Stats{}, err
	}
	info, ok := reply.(string)
	if !ok {
		return Stats{}, fmt.Errorf("fleet: INFO answered with %T", reply)
	}
	stats, err := parseInfo(info)
	s.in += sizeOf("INFO", "everything") // INFO counts its own request, but not its reply
	stats.BytesIn -= s.in
	stats.BytesOut -= s.out
	s.out += int64(len(fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)))
	stats.Clients-- // exclude the connection that sent INFO
	return stats, err
}

func (s *server) Executed() (int64, error) {
	stats, err := s.Stats()
	return stats.Total(), err
}

func (s *server) Keys() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.Dbsize()
	s.in += sizeOf("DBSIZE")
	s.out += int64(len(fmt.Sprintf(":%d\r\n", n)))
	return n, err
}

// sizeOf returns the size of a command in bytes, encoded as RESP.
func sizeOf(args ...string) int64 { return int64(len(resp.AppendCommand(nil, args...))) }

func (s *server) Restart() error { return s.Server.Restart(false) }

func (s *server) stop() error { return s.Stop() }

func (s *server) Record() (Recording, error) {
	m, err := s.Monitor()
	if err != nil {
		return nil, err
	}
	return recording{m}, nil
}

// A recording implements Recording with MONITOR.
type recording struct{ *process.Monitor }

// ignoredCommands are not recorded, because they set up a connection or belong to the measurement.
var ignoredCommands = map[string]bool{
	"hello": true, "auth": true, "select": true, "client": true, "script": true,
	"info": true, "config": true, "echo": true, "dbsize": true, "monitor": true,
}

func (r recording) Commands(until time.Time) (map[string]int, error) {
	commands, err := r.Monitor.Commands()
	if err != nil {
		return nil, err
	}
	counts, renewed := map[string]int{}, map[string]bool{}
	for _, c := range commands {
		name := nameOf(c.Args)
		if c.Client == "lua" || ignoredCommands[name] || c.Time.After(until) {
			continue
		}
		if value, ok := renewedValue(c.Args); ok {
			if renewed[value] {
				name = RepeatedRound
			}
			renewed[value] = true
		}
		counts[name]++
	}
	return counts, nil
}

// nameOf returns the lower-case name of a command, or trackingCommand.
func nameOf(args []string) string {
	name := strings.ToLower(args[0])
	if name == "client" && len(args) > 1 && strings.EqualFold(args[1], "tracking") {
		return trackingCommand
	}
	return name
}

// RepeatedRound is the name under which the Recording of a redis-server counts the second and later
// rounds of an early attempt (see docs/algorithm.md#early-attempts).
const RepeatedRound = "repeated round"

// renewedValue reports whether the command in args is a compare-and-swap whose old and new values
// are equal, and returns that value. Each round of an early attempt sends such a command. Without
// fencing, the arguments are EVALSHA SCRIPT 1 KEY VALUE TTL OLD.
func renewedValue(args []string) (string, bool) {
	if len(args) < 7 || args[2] != "1" || args[4] != args[6] {
		return "", false
	}
	return args[4], true
}
