package process

import (
	"context"
	"fmt"
	"testing"

	"github.com/quorumlock/redlock/internal/testbed"
)

// Need skips the test if redis-server cannot run on this machine, or fails it if the environment
// variable REDLOCK_REQUIRE contains "process".
func Need(tb testing.TB) {
	tb.Helper()
	need(tb, &Config{})
}

func need(tb testing.TB, config *Config) {
	tb.Helper()
	err := config.find()
	if err != nil {
		err = fmt.Errorf("%w (install redis-server to run this)", err)
	}
	testbed.Need(tb, "process", err)
}

// Nodes starts n servers that are stopped when the test ends. If the test failed, the ends of their
// logs are printed. Nodes skips or fails the test as [Need] does. If n > 1, config.Port and
// config.Dir must be unset.
func Nodes(tb testing.TB, n int, config Config) []*Server {
	tb.Helper()
	need(tb, &config)
	if n > 1 && (config.Port != 0 || config.Dir != "") {
		tb.Fatalf("process: %d servers with one port %d or folder %q", n, config.Port, config.Dir)
	}
	servers := make([]*Server, n)
	for i := range servers {
		s, err := Start(context.Background(), config)
		if err != nil {
			tb.Fatal(err)
		}
		tb.Cleanup(func() { s.end(tb) })
		servers[i] = s
	}
	return servers
}

// shownLog is the number of bytes of a server's log that a failed test prints.
const shownLog = 4 << 10

func (s *Server) end(tb testing.TB) {
	if err := s.Stop(); err != nil {
		tb.Error(err)
	}
	if tb.Failed() {
		log := s.Log()
		tb.Logf("log of %s:\n%s", s.Addr(), log[max(0, len(log)-shownLog):])
	}
}
