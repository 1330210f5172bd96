package sim

import (
	"fmt"
	"time"

	"github.com/quorumlock/redlock/node"
)

// longRunning is the uptime of a server when the simulation begins.
const longRunning = 24 * time.Hour

// A serverProcess is one run of a server, from its start until it is killed.
type serverProcess struct {
	restarts int           // how many processes the server had before
	started  time.Duration // start time on the server's clock
}

// startLocked starts a new process on a server that is down.
func (s *server) startLocked() {
	s.down = ""
	s.process = serverProcess{restarts: s.process.restarts + 1, started: s.clock.Now()}
	s.sim.RecordStart(s.number)
}

// withUptimeLocked adds the run ID and uptime of the server's current process to an answer, if
// the client has asked for them. It must be called when the server executes the command.
func (l *link) withUptimeLocked(a node.Answer) node.Answer {
	if s := l.server; l.uptime {
		a.RunID = fmt.Sprintf("%v-run-%d", s.store, s.process.restarts)
		a.Uptime = max(s.clock.Now()-s.process.started-s.uptimeErrorLocked(), 0)
	}
	return a
}

// uptimeErrorLocked returns how far the reported uptime of the current process is below the real
// uptime: from 0 to 1 s. As with Redis, the error is the same for all clients. The two extremes are
// chosen often, because an exact uptime is the worst case for safety and the lowest uptime is the
// worst case for liveness.
func (s *server) uptimeErrorLocked() time.Duration {
	dice := s.sim.dice.ForText("uptime").For(uint64(s.number), uint64(s.process.restarts))
	switch f := dice.Fraction(); {
	case f < 0.6:
		return 0
	case f < 0.7:
		return time.Second
	default:
		return dice.For(1).In(0, time.Second)
	}
}
