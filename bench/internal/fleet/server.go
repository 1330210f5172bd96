package fleet

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/internal/resp"
)

// A server is a redis-server process. It counts the bytes that it moves itself,
// to leave them out.
type server struct {
	*process.Server

	mu      sync.Mutex
	in, out int64 // since Reset; guarded by mu
}

func (s *server) Reset() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.Do("CONFIG", "RESETSTAT")
	s.in, s.out = 0, int64(len("+OK\r\n")) // written when the counts are zero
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
	s.in += sizeOf("INFO", "everything") // read by now, and its reply not yet written
	stats.BytesIn -= s.in
	stats.BytesOut -= s.out
	s.out += int64(len(fmt.Sprintf("$%d\r\n%s\r\n", len(info), info)))
	stats.Clients-- // the one that asks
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

// sizeOf returns how many bytes a command is on the wire.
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

// A recording is MONITOR's.
type recording struct{ *process.Monitor }

// ignoredCommands are commands that prepare a connection, or are the looking's.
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
		name := strings.ToLower(c.Args[0])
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

// RepeatedRound is the name under which a real server's Recording counts the second and later
// rounds of an early attempt.
const RepeatedRound = "repeated round"

// renewedValue returns the value of a swap that replaces its own value, as each round of an early
// attempt does. Without fencing, the arguments are EVALSHA SCRIPT 1 KEY VALUE TTL OLD.
func renewedValue(args []string) (string, bool) {
	if len(args) < 7 || args[2] != "1" || args[4] != args[6] {
		return "", false
	}
	return args[4], true
}
